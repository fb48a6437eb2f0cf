"""Write the message about an alert: subject, cause, action, key metrics, link and the exposure's image."""

import io
import re
import threading
from collections.abc import Callable
from datetime import timedelta
from functools import partial
from typing import TYPE_CHECKING
from urllib.parse import quote

import structlog

from payloads.measured import as_finite_float
from payloads.night.exposures import measured_transparency
from payloads.verdict.verdict import capitalise
from rapid.alerts.messages import Message, Status
from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.threads import start_in_thread
from rapid.base.text.checksums import sha256_hex
from rapid.base.text.plain_text import collapse_whitespace, one_line
from rapid.definitions.exposure.names import has_real_seq_num, short_name_exposure
from rapid.definitions.exposure.times import as_utc
from rapid.definitions.metrics import describe
from rapid.errors import RapidError
from rapid.publish.alerts.decide import Notification, is_provisional, is_silenced, read_severity
from rapid.stores.alerts.models import Alert, Resolution
from rapid.stores.nightlog.night import select_main_pipeline_summaries
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore

if TYPE_CHECKING:
    from PIL import Image

log = structlog.get_logger()

MAX_MOSAIC_WAIT, MOSAIC_POLL_S = timedelta(seconds=3), 0.2
MAX_TITLE_LENGTH = 50
"""Maximum length of the problem's title in a subject line. A phone shows about 75 characters of the whole line."""

PICTURE_TIMEOUT_S = 10.0
"""Time for which an alert waits for its picture [s]. The alert may be about the very store that holds it."""

MAX_IMAGE_SIDE_PX = 1024
"""Maximum side length of an attached image, which keeps it at a few hundred kilobytes."""

KEY_METRICS = ("psf_fwhm_arcsec", "psf_e", "transparency", "sky_level_e")

RESOLUTION_TEXTS = {
    Resolution.CORRECTED: "is withdrawn: a later verdict on the exposure does not confirm it.",
    Resolution.EXPIRED: "is closed because no new values have come. The problem may still exist.",
    Resolution.NOT_OBSERVING: "is closed because observing has stopped.",
}


class AlertMessageComposer:
    """Composes the notification messages about alerts.

    Parameters
    ----------
    display_url
        Address of the display, for links; empty for none.
    results, open_products
        The stores with metrics and images. Without them, a message has only the alert's own text.
    links_alerts
        Whether the display has a page for each alert. Otherwise messages link to its first page.
    """

    def __init__(
        self,
        display_url: str,
        results: ResultsStore | None = None,
        open_products: Callable[[], ProductsStore] | None = None,
        *,
        links_alerts: bool = True,
    ) -> None:
        self._links_alerts = links_alerts
        self._display_url = display_url.rstrip("/")
        self._results = results
        self._open_products = open_products

    def compose(self, alert: Alert, notification: Notification, *, receiver_key: str, sent: str | None) -> Message:
        """Return the message for a notification.

        ``sent`` is the receiver's last state; see `rapid.publish.alerts.decide`.
        """
        condition, status = alert.as_shown().problem, notification.status
        summary = self._read_summary_with_mosaic(alert)
        verdict = summary.verdict if summary and condition.quantity == "verdict" else None
        cause, action = condition.split_text()
        title = _make_title(verdict.reason if verdict and verdict.reason and summary and summary.is_sky else cause)
        update = ", final verdict" if is_provisional(sent) else ", revised"
        sentence, state_text = condition.text, f"{condition.severity}{update * (status is Status.UPDATE)}"
        if not status.is_firing:
            may_persist = alert.resolution in {Resolution.EXPIRED, Resolution.NOT_OBSERVING}
            state_text = ("closed" if may_persist else "resolved") if status is Status.RESOLVE else status.participle
            sentence = cause = _describe_status_change(alert, status, title)
            action, summary = "", None
        mosaic_key = summary.products.get("mosaic", "") if summary else ""
        incident = f"{alert.camera} {alert.id} {alert.begun_at.isoformat()}"
        reopened_suffix = f" {alert.reopened_at.isoformat()}" if alert.reopened_at else ""
        # A trigger after a silence is a new message, although the receiver has had the same state before.
        was_silenced = is_silenced(sent) and not notification.is_reminder
        silence_suffix = f" {sent}" if was_silenced else ""
        return Message(
            alert=alert,
            status=status,
            id=_digest(f"{receiver_key} {incident} {notification.state}{reopened_suffix}{silence_suffix}"),
            incident_id=_digest(incident),
            subject=f"[{alert.camera}, {state_text}] {title}",
            sentence=sentence,
            cause=cause,
            action=action,
            numbers=_format_key_metrics(alert, summary) if status.is_firing else {},
            url=self._make_url(alert),
            picture_url=f"{self._display_url}/products/{quote(mosaic_key)}" if mosaic_key and self._display_url else "",
            read_picture=partial(self._read_picture, mosaic_key, summary),
            previous_severity=read_severity(sent),
            was_silenced=was_silenced,
        )

    def _make_url(self, alert: Alert) -> str:
        if not (self._display_url and self._links_alerts):
            return self._display_url
        return f"{self._display_url}/alerts/{alert.id or ''}".rstrip("/")

    def read_summary(self, alert: Alert) -> ExposureSummary | None:
        """Return the newest summary with a verdict of the alert's exposure, if there is one."""
        if self._results is None or alert.problem.exposure_id is None:
            return None
        versions = self._results.summary_versions(alert.camera, alert.problem.exposure_id)
        with_verdict = select_main_pipeline_summaries(
            summary for summary in reversed(versions) if summary.run == "prompt" and summary.verdict
        )
        return with_verdict[0] if with_verdict else None

    def _read_summary_with_mosaic(self, alert: Alert) -> ExposureSummary | None:
        """Return the alert's summary. If it is so new that its mosaic is being drawn, wait briefly for that."""
        while (summary := self.read_summary(alert)) and summary.is_mosaic_pending and summary.gathered_at:
            if abs(utc_now() - as_utc(summary.gathered_at)) > MAX_MOSAIC_WAIT:
                break
            threading.Event().wait(MOSAIC_POLL_S)
        return summary

    def _read_picture(self, key: str, summary: ExposureSummary | None) -> bytes | None:
        """Return an alert's picture; None if there is none, or if it cannot be read in time."""
        try:
            return start_in_thread(self._draw_picture, key, summary).result(PICTURE_TIMEOUT_S)
        except (RapidError, OSError) as error:  # the message matters more than its picture
            log.warning("alert is sent without its picture", key=key, error=str(error) or "timeout")
            return None

    def _draw_picture(self, key: str, summary: ExposureSummary | None) -> bytes | None:
        """Return the mosaic, and beside it some stars at full resolution, whose shape the mosaic cannot show."""
        from PIL import Image, ImageOps  # deferred, because only channels that attach an image need it

        if not (key and summary and self._results and self._open_products):
            return None
        products, side = self._open_products(), MAX_IMAGE_SIDE_PX // 2
        picture: Image.Image = Image.open(io.BytesIO(products.get(key)))
        keys = (result.products.get("cutouts") for result in self._results.results_of(summary))
        if cutouts_key := next(filter(None, keys), None):
            stars = Image.open(io.BytesIO(products.get(cutouts_key))).resize((side, side), Image.Resampling.NEAREST)
            picture = ImageOps.pad(ImageOps.pad(picture, (side, side)), (2 * side, side), centering=(0, 0))
            picture.paste(stars, (side, 0))
        return encode_picture(picture)


def encode_picture(picture: "Image.Image") -> bytes:
    """Shrink a picture in place to the size for a message, and return it as a JPEG file."""
    picture.thumbnail((MAX_IMAGE_SIDE_PX, MAX_IMAGE_SIDE_PX))
    picture.save(thumbnail := io.BytesIO(), "JPEG", quality=80)
    return thumbnail.getvalue()


def _digest(text: str) -> str:
    return sha256_hex(text)[:32]


def _make_title(text: str) -> str:
    """Return the first sentence of a text, or its first clause if the sentence is too long for a subject.

    Examples
    --------
    >>> _make_title("Out of focus since 05:53 UTC: FWHM 1.65″ (limit 1.10″), 1.3″ of it from defocus. Move.")
    'Out of focus since 05:53 UTC'
    """
    title = re.split(r"\.(?:\s|$)", collapse_whitespace(text))[0]
    if len(title) > MAX_TITLE_LENGTH:
        title = re.split(r"[:,;] | \(", re.sub(r"^\d+: ", "", title))[0]
    title = capitalise(title)
    return title if len(title) <= MAX_TITLE_LENGTH else f"{title[: MAX_TITLE_LENGTH - 1].rstrip()}…"


def _describe_status_change(alert: Alert, status: Status, title: str) -> str:
    prefix = f"Alert {alert.id} of {alert.begun_at:%H:%M} UTC ({title})"
    if status is Status.ACKNOWLEDGE:
        return f"{prefix} was acknowledged by {alert.acknowledged_by}."
    if status is Status.SILENCE and (silence := alert.silence):
        return f"{prefix} was silenced by {silence.by} until {silence.ends_at:%H:%M} UTC: {silence.reason}"
    return f"{prefix} {RESOLUTION_TEXTS.get(alert.resolution or Resolution.RECOVERED, 'is resolved.')}"


def _format_key_metrics(alert: Alert, summary: ExposureSummary | None) -> dict[str, str]:
    numbers = {}
    if alert.problem.limits and alert.problem.readings and isinstance(alert.problem.readings[-1].value, float):
        limits = " and ".join(f"{limit:g}" for limit in alert.problem.limits)
        numbers[alert.problem.quantity] = f"{alert.problem.readings[-1].value:.4g} (limit {limits})"
    if summary is None:
        return numbers
    header = summary.metadata
    details = (header.object_name, header.physical_filter, header.exposure_time_s and f"{header.exposure_time_s:g} s")
    # An id that we have made from the time means nothing to the observer.
    label = summary.exposure if has_real_seq_num(summary.info) else short_name_exposure(summary.exposure, summary.info)
    numbers["Exposure"] = one_line(", ".join(str(part) for part in (label, *details) if part))
    if header.file_name:
        numbers["File"] = one_line(header.file_name)
    metrics = summary.metrics | {"transparency_median": measured_transparency(summary)}
    for name in KEY_METRICS:
        if (value := as_finite_float(metrics.get(f"{name}_median", metrics.get(name)))) is not None:
            metric = describe(name)
            unit = summary.verdict.size_unit if summary.verdict and metric.unit == "arcsec" else metric.symbol
            numbers[metric.title] = f"{value:.{metric.decimals or 0}f} {unit}".strip().replace(" ″", "″")
    return numbers | ({"Airmass": f"{header.airmass:.2f}"} if header.airmass else {})
