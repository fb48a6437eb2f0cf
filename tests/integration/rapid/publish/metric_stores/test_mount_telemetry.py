"""The mount's motion of an exposure, from a real InfluxDB to its summary."""

import asyncio
import urllib.request
from contextlib import AsyncExitStack, closing
from datetime import UTC, datetime, timedelta
from queue import Queue

import numpy as np
import pytest
import urllib3
from astropy.time import Time

from payloads.mount.metrics import IMAGE_MOTION_METRIC
from rapid.errors import ConfigurationError
from rapid.outside.telemetry.influx import TelemetryError, TelemetryReader, read_mount, to_database_timestamp_ns
from rapid.outside.telemetry.models import TelemetryConfig, TimeScale
from rapid.publish.delivery import Delivery
from rapid.publish.mount_motion import MountMotionDestination
from rapid.stores.products.directory import DirectoryStore
from rapid.stores.results.models import DetectorState, DetectorStatus, ExposureSummary, GatherReason
from rapid.stores.results.store import ResultsStore, open_results
from rapid.system.adapters.selection import has_destinations
from rapid.system.mount_motion import make_mount_motion
from replay.simulated.plan import make_plan
from replay.simulated.telemetry import format_line_protocol
from tests.support.deliver import deliver, delivering, until_delivered
from tests.support.influx import Influx, serve_influx
from tests.support.telemetry import write_series
from tests.support.waiting import TIMEOUT_S

BEGIN = datetime(2026, 11, 21, 3, 0, 0)  # noqa: DTZ001 - TAI has no zone
END = BEGIN + timedelta(seconds=30)
AZIMUTH_ARCSEC, ELEVATION_ARCSEC = 0.4, 0.1


@pytest.fixture(scope="module")
def influx(tmp_path_factory):
    with serve_influx(tmp_path_factory.mktemp("influx")) as server:
        server.query("CREATE DATABASE efd")
        yield server


def write(influx: Influx, *, begin: datetime = BEGIN, seconds: float = 34.0, axes=("azimuth", "elevation", "rotation")):
    """Write what a tracking mount writes, at 20 Hz and with the archive's own times [UTC]; the axes shake."""
    # The time scale is computed independently here: TAI was 37 s ahead of UTC.
    first = begin - timedelta(seconds=37 + 2)
    t = np.arange(0.0, seconds, 0.05)
    shakes = {"azimuth": AZIMUTH_ARCSEC, "elevation": ELEVATION_ARCSEC, "rotation": 0.0}
    names = {"azimuth": "MTMount.azimuth", "elevation": "MTMount.elevation", "rotation": "MTRotator.rotation"}
    lines = []
    for axis in axes:
        demand = {"azimuth": 120.0, "elevation": 60.0, "rotation": 10.0}[axis] + 0.003 * t
        actual = demand + shakes[axis] / 3600 * np.sin(2 * np.pi * t / 1.5)
        for at, one, other in zip(t, actual, demand, strict=True):
            stamp = (first + timedelta(seconds=float(at))).replace(tzinfo=UTC)
            ns = round((stamp - datetime(1970, 1, 1, tzinfo=UTC)).total_seconds() * 1e6) * 1000
            lines.append(
                f"lsst.sal.{names[axis]} actualPosition={one!r},demandPosition={other!r} {ns}".replace(
                    "np.float64(", ""
                ).replace(")", "")
            )
    body = "\n".join(lines).encode()
    request = urllib.request.Request(f"{influx.url}/write?db=efd&precision=ns", data=body)  # noqa: S310 - our own server
    with urllib.request.urlopen(request, timeout=TIMEOUT_S) as answer:  # noqa: S310 - our own server
        assert answer.status == 204


def summary(seq_num: int = 1, *, version: int = 1, begin: datetime = BEGIN, **changes) -> ExposureSummary:
    fields = {
        "camera": "LSSTCam", "exposure": 2026112000000 + seq_num, "day_obs": 20261120, "seq_num": seq_num,
        "pipeline": "quicklook", "image_type": "science", "version": version, "reason": GatherReason.COMPLETE,
        "n_finished": 1, "n_expected": 1, "is_complete": True, "detectors": {94: DetectorStatus(state=DetectorState.FINISHED)},
        "info": {"begin": begin.isoformat(), "end": (begin + timedelta(seconds=30)).isoformat(), "can_see_sky": True},
        "metrics": {"psf_fwhm_arcsec_median": 0.8},
    }  # fmt: skip
    return ExposureSummary.model_validate(fields | changes)


class Mount:
    """The destination that adds the mount's motion to summaries, and the notifications that it sends to displays."""

    def __init__(self, results: ResultsStore, config: TelemetryConfig) -> None:
        self.results = results
        self.notified: Queue[ExposureSummary] = Queue()
        self.sink = MountMotionDestination(config, results, self.notified.put)
        self.delivery = Delivery(self.sink, results, camera="LSSTCam")

    def put(self, summary: ExposureSummary) -> None:
        self.results.put_summary(summary)
        self.delivery.put(summary)

    async def next(self) -> ExposureSummary:
        return await asyncio.to_thread(self.notified.get, timeout=TIMEOUT_S)


@pytest.fixture
async def serving(influx, tmp_path):
    results = await asyncio.to_thread(open_results, str(tmp_path / "results.sqlite"))
    async with AsyncExitStack() as running:

        async def start(**changes) -> Mount:
            config = TelemetryConfig.model_validate({"url": influx.url, "retry_s": 0.1, **changes})
            mount = Mount(results, config)
            await running.enter_async_context(delivering(mount.delivery))
            return mount

        yield start
    results.close()


def test_the_motion_of_the_mount_is_measured(influx):
    write(influx)
    config = TelemetryConfig(url=influx.url)
    metrics = read_mount(TelemetryReader(config), config, BEGIN, END).metrics
    across = AZIMUTH_ARCSEC / np.sqrt(2) * np.cos(np.deg2rad(60))
    expected = np.hypot(across, ELEVATION_ARCSEC / np.sqrt(2))
    assert metrics[IMAGE_MOTION_METRIC] == pytest.approx(expected, rel=0.02)
    assert metrics["mount_motion_fwhm_arcsec"] == pytest.approx(2.3548 * expected / np.sqrt(2), rel=0.02)
    assert metrics["mount_azimuth_rms_arcsec"] == pytest.approx(AZIMUTH_ARCSEC / np.sqrt(2), rel=0.02)
    assert metrics["mount_rotator_rms_arcsec"] == pytest.approx(0.0, abs=1e-3)


def write_tracking(influx: Influx, begin: datetime) -> datetime:
    """Write a perfect mount whose demand is 50 ms later than its position in every 56th row; return the UTC start."""
    start = (begin - timedelta(seconds=37)).replace(tzinfo=UTC)
    time_s = np.arange(-2.0, 32.0, 0.05)
    demand_s = time_s + 0.05 * (np.arange(len(time_s)) % 56 == 40)
    clock_s = start.timestamp() + 37.0 - 0.2
    for name, first_deg, rate in (("azimuth", 359.9, 40 / 3600), ("elevation", 70.0, 12 / 3600)):
        positions = {
            "actualPosition": (first_deg + rate * time_s) % 360,
            "demandPosition": (first_deg + rate * demand_s) % 360,
        }
        stamps = {"actualPositionTimestamp": clock_s + time_s, "demandPositionTimestamp": clock_s + demand_s}
        write_series(influx, f"lsst.sal.MTMount.{name}", start, time_s, **positions, **stamps)
    write_series(influx, "lsst.sal.MTRotator.rotation", start, time_s, actualPosition=1.0, demandPosition=1.0)
    return start


def test_a_perfect_mount_does_not_shake_when_its_demand_has_other_time_stamps(influx):
    begin = BEGIN + timedelta(hours=7)
    write_tracking(influx, begin)
    config = TelemetryConfig(url=influx.url)
    metrics = read_mount(TelemetryReader(config), config, begin, begin + timedelta(seconds=30)).metrics
    assert metrics[IMAGE_MOTION_METRIC] < 1e-3
    assert metrics["mount_azimuth_peak_arcsec"] < 1e-3
    assert metrics["mount_m2_hexapod_rms_arcsec"] is None


def test_each_hexapod_adds_its_image_motion(influx):
    begin = BEGIN + timedelta(hours=8)
    start, time_s = write_tracking(influx, begin), np.arange(0.0, 30.0, 0.05)
    wave, still = np.sqrt(2) * np.sin(2 * np.pi * time_s), {f"error{n}": 0.5 for n in range(6)}
    write_series(influx, "lsst.sal.MTHexapod.application", start, time_s, salIndex=1, **still | {"error0": 3.0 * wave})
    tilt = {"error4": 0.1 / 3600 * wave, "error2": 50.0 * wave}
    write_series(influx, "lsst.sal.MTHexapod.application", start, time_s + 0.01, salIndex=2, **still | tilt)
    config = TelemetryConfig(url=influx.url)
    metrics = read_mount(TelemetryReader(config), config, begin, begin + timedelta(seconds=30)).metrics
    # A decentre of 3 um is 0.3 pixels. A tilt of M2 by 0.1 arcsec moves the image by 3.7 um.
    assert metrics["mount_camera_hexapod_rms_arcsec"] == pytest.approx(0.06, rel=0.01)
    assert metrics["mount_m2_hexapod_rms_arcsec"] == pytest.approx(0.0745, rel=0.01)
    assert metrics[IMAGE_MOTION_METRIC] == pytest.approx(np.hypot(0.06, 0.0745), rel=0.01)


@pytest.mark.parametrize(("hours", "is_open"), [(30, False), (31, True)])
def test_the_simulators_telemetry_shows_a_hexapod_jump_the_rotator_and_the_loop(influx, hours, is_open):
    causes = {"hexapod_jump": {"shift_arcsec": (3, 4), "focus_um": 80}, "rotation_deg": 0.05, "open_loop": is_open}
    block = {"kind": "science", "n": 1, "physical_filter": "r_57", "causes": causes}
    (exposure,) = make_plan({"camera": "LSSTCam", "day_obs": 20261120, "blocks": [block]}).exposures()
    begin = BEGIN + timedelta(hours=hours)
    lines = format_line_protocol(exposure.model_copy(update={"begin": begin}))
    assert urllib3.request("POST", f"{influx.url}/write?db=efd", body=lines, timeout=30).status == 204
    config = TelemetryConfig(url=influx.url)
    metrics = read_mount(TelemetryReader(config), config, begin, begin + timedelta(seconds=30)).metrics
    assert metrics["active_optics_loop"] == ("open" if is_open else "closed")
    travels = [metrics[f"mount_{name}"] for name in ("camera_hexapod_travel_arcsec", "m2_hexapod_travel_arcsec")]
    assert (*travels, metrics["mount_camera_hexapod_focus_travel_um"]) == pytest.approx((5.0, 0.0, 80.0))
    # A uniform turn of 180 arcsec has an rms of 52 arcsec, and the rms radius of the field is 0.0216 rad.
    assert metrics["mount_rotator_image_arcsec"] == pytest.approx(1.12, rel=0.02)


def test_latiss_gets_the_motion_of_the_auxiliary_telescope(influx):
    begin = BEGIN + timedelta(hours=9)
    start, first_s = write_tracking(influx, begin), np.arange(-3.5, 33.0)

    def packed(field: str, path) -> dict[str, np.ndarray]:
        return {f"{field}{n}": path(first_s + n / 100) for n in range(100)}

    def elevation(time_s):
        # The mount still slews one second before the shutter opens.
        return 50.0 + 0.002 * time_s + 0.3 * np.sqrt(2) / 3600 * np.sin(2 * np.pi * 7 * time_s) + (time_s < -0.1)

    stamp = {"cRIO_timestamp": start.timestamp() + 37.0 + first_s}
    encoders = packed("azimuthCalculatedAngle", lambda time_s: 10.0 + 0.004 * time_s) | packed(
        "elevationCalculatedAngle", elevation
    )
    write_series(influx, "lsst.sal.ATMCS.mount_AzEl_Encoders", start, first_s + 1.0, **stamp, **encoders)
    nasmyth = packed("nasmyth2CalculatedAngle", lambda time_s: 0.001 * time_s)
    write_series(influx, "lsst.sal.ATMCS.mount_Nasmyth_Encoders", start, first_s + 1.0, **stamp, **nasmyth)
    config = TelemetryConfig(url=influx.url).for_camera("LATISS")
    metrics = read_mount(TelemetryReader(config), config, begin, begin + timedelta(seconds=30)).metrics
    assert metrics[IMAGE_MOTION_METRIC] == pytest.approx(0.3, rel=0.01)
    assert "mount_m2_hexapod_rms_arcsec" not in metrics


def test_another_telescope_has_only_the_series_that_its_site_names():
    axes = {"azimuth": {"measurement": "az"}, "elevation": {"measurement": "el"}}
    config = TelemetryConfig.model_validate({"url": "http://efd:8086", **axes}).for_camera("GMOS")
    assert [axis.measurement for axis in config.axes.values()] == ["az", "el"]
    assert config.hexapods == {}


def test_a_server_with_a_row_limit_gives_all_samples(tmp_path, monkeypatch):
    monkeypatch.setenv("INFLUXDB_HTTP_MAX_ROW_LIMIT", "10000")
    start, time_s = BEGIN.replace(tzinfo=UTC), np.arange(24_000) / 20
    with serve_influx(tmp_path) as server:
        server.query("CREATE DATABASE efd")
        write_series(server, "wind", start, time_s, speed=time_s)
        reader = TelemetryReader(TelemetryConfig(url=server.url))
        assert reader.samples("wind", ["speed"], start, start + timedelta(hours=1))[1].tolist() == time_s.tolist()


async def test_the_motion_is_added_to_the_summary_and_displays_are_notified(influx, serving):
    write(influx)
    mount = await serving()
    stored = summary()
    mount.put(stored)
    changed = await mount.next()
    assert changed.metrics[IMAGE_MOTION_METRIC] == pytest.approx(0.158, rel=0.05)
    assert changed.metrics["mount_motion_share_percent"] == pytest.approx(
        100 * (changed.metrics["mount_motion_fwhm_arcsec"] / 0.8) ** 2
    )
    assert changed.metrics["psf_fwhm_arcsec_median"] == 0.8
    assert mount.results.latest_summary("LSSTCam", stored.exposure).metrics == changed.metrics
    mount.put(summary(version=2))
    assert (await mount.next()).version == 2
    await until_delivered(mount.delivery, mount.results)
    assert mount.notified.empty(), "it has the numbers: nothing is asked or notified again"


async def test_the_summary_gets_a_plot_of_axes_and_hexapods(influx, tmp_path):
    begin = BEGIN + timedelta(hours=10)
    start, time_s = write_tracking(influx, begin), np.arange(0.0, 30.0, 0.05)
    errors = {f"error{n}": 1e-5 * np.sin((n + 1) * time_s) for n in range(6)}
    write_series(influx, "lsst.sal.MTHexapod.application", start, time_s, salIndex=2, **errors)
    products, stored = DirectoryStore(tmp_path / "products"), summary(5, begin=begin)
    with closing(open_results(str(tmp_path / "results.sqlite"))) as results:
        results.put_summary(stored)
        destination = MountMotionDestination(
            TelemetryConfig(url=influx.url), results, lambda _: None, products=products
        )
        await deliver(Delivery(destination, results, camera="LSSTCam"), results)
        key = results.latest_summary("LSSTCam", stored.exposure).products["mount_plot"]
    assert products.get(key).startswith(b"\x89PNG")


async def test_telemetry_that_comes_late_is_waited_for(influx, serving):
    begin = BEGIN + timedelta(hours=1)
    write(influx, begin=begin, seconds=10.0)
    mount = await serving()
    mount.put(summary(2, begin=begin))
    await asyncio.to_thread(write, influx, begin=begin)
    assert (await mount.next()).metrics[IMAGE_MOTION_METRIC] > 0.1


@pytest.mark.parametrize(
    "changes",
    [{}, {"url": "http://127.0.0.1:9"}, {"database": "elsewhere"}],
    ids=["no samples", "no server", "no database"],
)
async def test_telemetry_that_never_arrives_times_out_visibly(serving, changes):
    mount = await serving(give_up_s=0.3, **changes)
    mount.put(summary(3, begin=BEGIN + timedelta(hours=5)))
    changed = await mount.next()
    assert changed.metrics[IMAGE_MOTION_METRIC] is None
    assert "1 exposure without telemetry" in mount.delivery.status.notes


@pytest.mark.parametrize(
    "body",
    [
        b"", b"null", b"[]", b'{"results": null}', b'{"results": [null]}', b'{"results": [{"series": [{"values": 7}]}]}',
        b'{"results": [{"series": [{"values": [[0, "east", 1.0]]}]}]}', b'{"results": [{"error": "no such database"}]}',
        b'{"results": [{"series": [{"values": [[0], [1]]}]}]}', b'{"results": [{"series": []}]}', b"<html>",
    ],
)  # fmt: skip
def test_an_invalid_response_is_treated_as_no_response(recorder, body):
    recorder.answer = lambda _call: (200, body, {})
    config = TelemetryConfig(url=recorder.url)
    with pytest.raises(TelemetryError):
        read_mount(TelemetryReader(config), config, BEGIN, END)


def test_a_gap_in_the_series_is_reported(influx):
    begin = BEGIN + timedelta(hours=2)
    write(influx, begin=begin, axes=("elevation", "rotation"))
    config = TelemetryConfig(url=influx.url)
    with pytest.raises(TelemetryError, match=r"MTMount.azimuth has no sample"):
        read_mount(TelemetryReader(config), config, begin, begin + timedelta(seconds=30))


@pytest.mark.parametrize(
    "changes",
    [{"image_type": "bias"}, {"info": {"begin": BEGIN.isoformat()}}, {"run": "request-1"}, {"info": {"begin": "x", "end": "y"}}],
    ids=["no sky", "no end", "a request's", "no times"],
)  # fmt: skip
async def test_exposures_without_a_tracking_mount_are_skipped(influx, serving, changes):
    mount = await serving()
    mount.put(summary(4, **changes))
    await until_delivered(mount.delivery, mount.results)
    assert mount.notified.empty()


def test_times_of_the_archive_are_utc_or_tai():
    assert (
        to_database_timestamp_ns(BEGIN, TimeScale.TAI) - to_database_timestamp_ns(BEGIN, TimeScale.UTC)
        == 37_000_000_000
    )
    assert to_database_timestamp_ns(BEGIN, TimeScale.UTC) == round(Time(BEGIN, scale="tai").unix * 1e3) * 1_000_000


def test_an_invalid_telemetry_setting_is_reported_by_name():
    from rapid.system.settings import make_settings

    settings = make_settings(telemetry={"url": "efd:8086"})
    assert has_destinations(settings)
    with pytest.raises(ConfigurationError, match=r"telemetry\.url"):
        make_mount_motion(settings, None, None, camera="LSSTCam")
    assert make_mount_motion(make_settings(), None, None, camera="LSSTCam") == ()
    assert make_mount_motion(make_settings(telemetry={"url": "http://efd:8086"}), None, None, camera="GMOS") == ()


@pytest.mark.parametrize(("hours", "duration_s", "motion"), [(41, 30, pytest.approx(0.0, abs=0.01)), (42, 3, None)])
def test_rows_with_wrong_times_are_flagged_and_feign_no_motion(influx, hours, duration_s, motion):
    begin = BEGIN + timedelta(hours=hours)
    start = write_tracking(influx, begin)
    first_s = np.arange(-3.5, 33.0, 1.25)
    for topic, axes in {"AzEl": ("azimuth", "elevation"), "Nasmyth": ("nasmyth2",)}.items():
        fields = {f"{axis}CalculatedAngle{n}": 50 + 0.003 * (first_s + n / 80) for axis in axes for n in range(100)}
        fields["cRIO_timestamp"] = start.timestamp() + first_s
        write_series(influx, f"lsst.sal.ATMCS.mount_{topic}_Encoders", start, first_s + 1.25, **fields)

    config = TelemetryConfig(url=influx.url).for_camera("LATISS")
    metrics = read_mount(TelemetryReader(config), config, begin, begin + timedelta(seconds=duration_s)).metrics
    assert metrics["mount_timebase_error_s"] == pytest.approx(0.25)
    assert metrics[IMAGE_MOTION_METRIC] == motion
    assert metrics.get("mount_motion_fwhm_arcsec") is None
