"""The focal-plane steps of this package. They are registered and listed like those of a site."""

from payloads.plugin import PayloadConfig
from rapid.gather.focal_plane import FocalPlane, StepSite
from rapid.gather.guiders import add_guider_metrics
from rapid.gather.seeing_monitor import SeeingMonitor
from rapid.gather.sweep import add_donut_pair, add_focus_sweep
from rapid.gather.verification import VerificationStep
from rapid.gather.warm_process import WarmProcess
from rapid.gather.wavefront import FIT_MODULE, WavefrontStep, expects_wavefronts


class _PackagedStep:
    """A step that has no settings but those of the site."""

    version, Config = "1", PayloadConfig

    def __init__(self, config: PayloadConfig) -> None:
        self.config = config


class DonutPair(_PackagedStep):
    """Measures the focus offset from the two sides of focus."""

    name, combines_pairs = "donut_pair", True

    def run(self, plane: FocalPlane) -> None:
        """Pair an exposure of donuts with the other side of focus."""
        add_donut_pair(plane.summary, plane.results_store, plane.products_store)


class JointWavefront(_PackagedStep):
    """Fits the wavefront to pairs of donuts."""

    name, combines_pairs = "joint_wavefront", True

    def start(self, site: StepSite) -> None:
        """Start the process of the fits early, if the active optics will wait for them."""
        self._process = WarmProcess(FIT_MODULE) if site.is_live else None
        self._fit = WavefrontStep(budget_s=site.wavefront_budget_s, n_pairs=site.wavefront_pairs, process=self._process)
        if self._process and expects_wavefronts(site.camera):
            self._process.start()

    def run(self, plane: FocalPlane) -> None:
        """Fit the wavefront, if the exposure completes a pair."""
        self._fit(plane.summary, plane.results_store, plane.products_store)

    def interrupt(self) -> None:
        """End the running fits, so that other gathers take over their summaries."""
        self._fit.stop()

    async def close(self) -> None:
        """End the process of the fits."""
        if self._process:
            await self._process.close()


class Seeing(_PackagedStep):
    """Adds the value of the site's seeing monitor."""

    name = "seeing_monitor"

    def start(self, site: StepSite) -> None:
        """Read the monitor, continually or once."""
        self._monitor = SeeingMonitor(site.seeing_monitor)
        if site.is_live:
            self._monitor.start()
        else:
            self._monitor.check()
            self._monitor.read()

    def run(self, plane: FocalPlane) -> None:
        """Add the seeing during the exposure."""
        self._monitor(plane.summary, plane.results_store, plane.products_store)

    async def close(self) -> None:
        """Stop reading."""
        self._monitor.stop()


class FocusSweep(_PackagedStep):
    """Fits the best focus of a sweep."""

    name = "focus_sweep"

    def run(self, plane: FocalPlane) -> None:
        """Fit the sweep to which the exposure belongs, if there is one."""
        add_focus_sweep(plane.summary, plane.results_store, plane.products_store)


class Guiders(_PackagedStep):
    """Combines the measurements of the guide stars."""

    name = "guiders"

    def run(self, plane: FocalPlane) -> None:
        """Add the image motion, if the exposure has guide stars."""
        add_guider_metrics(plane.summary, plane.results_store, plane.products_store)


class Verification(_PackagedStep):
    """Combines the tests of a calibration exposure or of a master."""

    name = "verification"

    def start(self, site: StepSite) -> None:
        """Take the site's thresholds."""
        self._verify = VerificationStep(site.thresholds)

    def run(self, plane: FocalPlane) -> None:
        """Add the outcome of the tests, if the pipeline has any."""
        self._verify(plane.summary, plane.results_store, plane.products_store)
