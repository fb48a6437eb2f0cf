"""Every receiver gets each message about an alert once, and the message is complete."""

import io
from datetime import UTC, datetime, timedelta

import numpy as np
import pytest
from PIL import Image

from payloads.quality.cutouts import draw_cutouts
from rapid.errors import StoreError
from rapid.stores.alerts.models import Resolution, Severity
from rapid.stores.alerts.silences import SilenceStore
from rapid.stores.alerts.store import AlertStore
from rapid.stores.products.store import open_products
from tests.support.alerts.messages import BAD, LAST, list_statuses, set_conditions
from tests.support.alerts.receivers import make_judged_summary, make_verdict
from tests.support.alerts.services import serve_mail
from tests.support.alerts.site import Site
from tests.support.records import make_result


@pytest.fixture
def site(results, read):
    return Site(results, read("").alerts)


def connect(site: Site, send) -> None:
    site.after_change = lambda: send(site.now)
    send(site.now)


def test_a_message_is_repeated_with_the_same_id_until_it_is_delivered(results, web, start_publisher):
    web.answers.append((503, ""))
    set_conditions(results, BAD)
    send = start_publisher(f"{{webhook: '{web.url}'}}")
    send(until=lambda: send.senders[0].status.n_sent)
    first, second = (request.headers["Idempotency-Key"] for request in web.requests)
    assert first == second


def test_trigger_and_resolve_are_sent_once_across_restarts(results, web, start_publisher):
    set_conditions(results, LAST)  # resolved before the receiver was added
    set_conditions(results, BAD)
    start_publisher(f"{{webhook: '{web.url}'}}")()
    assert web.documents[0].items() >= {
        ("text", "LSSTCam, warning: Bad: 1.6″ <!here>"),
        ("url", "https://summit.example/alerts/2"),
        ("severity", "warning"),
        ("camera", "LSSTCam"),
        ("rule", "bad_exposure"),
        ("exposure_id", 2025112000003),
    }
    for conditions in ([], [BAD], [LAST]):  # while no publisher runs; the critical one goes first
        set_conditions(results, *conditions)
    start_publisher(f"{{webhook: '{web.url}'}}")()
    assert list_statuses(web) == [(2, "trigger"), (4, "trigger"), (2, "resolve"), (3, "trigger"), (3, "resolve")]


def test_a_message_is_not_repeated_if_it_is_refused_or_its_record_fails(results, web, start_publisher, monkeypatch):
    record, failures = AlertStore.record_delivery, [StoreError("away")]

    def record_or_fail(store, alert_id, *others, **named):
        if alert_id == 2 and failures:
            raise failures.pop()
        record(store, alert_id, *others, **named)

    monkeypatch.setattr(AlertStore, "record_delivery", record_or_fail)
    web.answers.append((400, ""))
    set_conditions(results, BAD.model_copy(update={"key": "refused"}), BAD, LAST)
    send = start_publisher(f"{{webhook: '{web.url}'}}")
    send()
    assert (list_statuses(web), send.senders[0].status.n_dead) == ([(n, "trigger") for n in (3, 1, 2)], 1)
    assert not failures


def test_a_receiver_can_learn_of_an_acknowledgement_and_gets_the_action_only_once(results, web, start_publisher):
    send = start_publisher(f"{{webhook: '{web.url}', acknowledge: true}}")
    set_conditions(results, BAD.model_copy(update={"text": "Wind. Close the dome.", "action": "Close the dome."}))
    AlertStore(results.engine).acknowledge("LSSTCam", 1, by="ann", now=datetime.now(UTC))
    send()
    set_conditions(results)
    send()
    assert [status for _, status in list_statuses(web)] == ["trigger", "acknowledge", "resolve"]
    assert ["Close the dome" in str(document) for document in web.documents] == [True, False, False]
    assert web.documents[1]["text"].endswith("was acknowledged by ann.")


def test_the_final_verdict_follows_the_provisional_one_with_numbers_link_and_picture(site, start_publisher):
    with serve_mail() as mailbox:
        send = start_publisher(f"{{email: ann@example.org, smtp: '{mailbox.address}'}}")
        Image.new("L", (3000, 1500)).save(mosaic := io.BytesIO(), "JPEG")
        open_products(send.settings.products).put("LSSTCam/mosaic.jpg", mosaic.getvalue())
        stars = draw_cutouts(np.pad(np.ones((3, 3), np.float32), 20), np.array([21.0]), np.array([21.0]), 3.0)
        open_products(send.settings.products).put("LSSTCam/cutouts.pgm", stars)
        site.results.put_result(make_result(1, day_obs=20251120, products={"cutouts": "LSSTCam/cutouts.pgm"}))
        connect(site, send)
        site.expose(make_verdict("b", is_provisional=True))
        site.expose(make_verdict("b", "focus"), is_again=True, products={"mosaic": "LSSTCam/mosaic.jpg"})
        site.observe("F")
    provisional, final = mailbox.read("ann@example.org")
    assert (final["Subject"], final["References"]) == (
        "[LSSTCam, warning, final verdict] Reason focus",
        provisional["References"],
    )
    cause, action, numbers, link = final.get_body().get_content().replace("\r", "").strip().split("\n\n")
    assert ("Reason focus." in cause, "Action" in cause, action) == (True, False, "Action: Action focus.")
    assert ("2025112000001" in numbers, "0.80″" in numbers, link) == (True, True, "https://summit.example/alerts/1")
    (picture,) = (part for part in final.walk() if part.get_content_type() == "image/jpeg")
    image = Image.open(io.BytesIO(picture.get_content()))
    assert (image.size, image.getpixel((512 + 85, 85)) > 200) == ((1024, 512), True)  # the first star


@pytest.mark.parametrize("file_name", ["M 31 Hα_0042.fits", None])
def test_a_mail_names_the_file_of_the_exposure_if_it_is_known(site, start_publisher, file_name):
    with serve_mail() as mailbox:
        connect(site, start_publisher(f"{{email: ann@example.org, smtp: '{mailbox.address}'}}"))
        site.observe("F", info={"file_name": file_name})
    (mail,) = mailbox.read("ann@example.org")
    lines = [line.strip() for line in mail.get_body().get_content().splitlines()]
    assert [line.removeprefix("File:").strip() for line in lines if line.startswith("File:")] == (
        [file_name] if file_name else []
    )


@pytest.mark.parametrize(
    ("resolution", "state", "explanation"),
    [
        (Resolution.RECOVERED, "resolved", "is resolved."),
        (Resolution.CORRECTED, "resolved", "is withdrawn"),
        (Resolution.EXPIRED, "closed", "The problem may still exist."),
        (Resolution.NOT_OBSERVING, "closed", "observing has stopped."),
    ],
)
def test_the_subject_says_closed_unless_the_problem_is_known_to_be_over(
    results, start_publisher, resolution, state, explanation
):
    with serve_mail() as mailbox:
        send = start_publisher(f"{{email: ann@example.org, smtp: '{mailbox.address}'}}")
        set_conditions(results, LAST)
        send()
        AlertStore(results.engine).reconcile("LSSTCam", [], now=datetime.now(UTC), resolutions={LAST.key: resolution})
        send()
    firing, ended = mailbox.read("ann@example.org")
    assert firing["Subject"] == "[LSSTCam, critical] The last one"
    assert ended["Subject"] == f"[LSSTCam, {state}] The last one"
    assert explanation in ended.get_body().get_content()


def test_a_recurrence_notifies_again_only_if_it_is_serious_and_only_once(site, web, start_publisher):
    connect(site, start_publisher(f"{{webhook: '{web.url}'}}"))
    site.observe("T...T....T...")
    assert list_statuses(web) == [(1, "trigger"), (1, "resolve")]
    site.observe("TTT....TTT....TTT" + "." * 32)
    assert list_statuses(web)[2:] == [(1, "trigger"), (1, "resolve")]
    assert len({request.headers["Idempotency-Key"] for request in web.requests}) == 4


def test_a_silence_holds_back_triggers_until_it_ends(site, web, start_publisher):
    connect(site, start_publisher(f"{{webhook: '{web.url}'}}"))
    silences = SilenceStore(site.results.engine)
    silences.add("LSSTCam", "exposures", duration=timedelta(minutes=8), by="ann", reason="Tests", now=site.now)
    site.observe("T...CCC")
    assert web.requests == []
    site.observe("C")
    assert [(document["alert_id"], document["severity"]) for document in web.documents] == [(2, "serious")]


@pytest.mark.parametrize(
    ("frames", "is_acknowledged", "n_sent"), [("CCC", False, 1), ("CCC", True, 0), ("C", False, 0)]
)
def test_only_an_unacknowledged_serious_alert_escalates(site, web, start_publisher, frames, is_acknowledged, n_sent):
    send = start_publisher(f"{{webhook: '{web.url}', escalate_after_s: 300}}")
    connect(site, send)
    site.observe(frames)
    send(site.now + timedelta(seconds=299))
    assert web.requests == []
    if is_acknowledged:
        site.store.acknowledge("LSSTCam", 1, by="ann", now=site.now)
    send(site.now + timedelta(seconds=300))
    site.observe("...")
    assert list_statuses(web) == [(1, "trigger"), (1, "resolve")] * n_sent


def test_two_chats_on_one_server_and_the_watcher_each_get_their_format(results, web, start_publisher):
    set_conditions(results, BAD, LAST)
    start_publisher(f"{{slack: '{web.url}a'}}, {{slack: '{web.url}b'}}, {{watcher: '{web.url}', least: serious}}")()
    text = "LSSTCam, warning: Bad: 1.6″ &lt;!here&gt; https://summit.example/alerts/1"
    assert web.documents.count({"text": text}) == 2
    assert [(body["name"], body["severity"]) for body in web.documents if "name" in body] == [("Rapid.LSSTCam.last", 4)]


def test_the_webhook_of_the_settings_gets_only_series_of_poor_exposures(results, web, start_publisher):
    results.put_summary(make_judged_summary(3, "b"))
    send = start_publisher("", publish_webhook=web.url)
    for n in (3, 22, 23):
        exposures = tuple(range(2025112000001, 2025112000001 + n))
        series = BAD.model_copy(update={"rule": "poor_exposures", "severity": Severity.SERIOUS, "exposures": exposures})
        set_conditions(results, BAD.model_copy(update={"key": "another"}), series)
        send()
    assert [(body["text"], len(body["exposures"]), body["verdict"]["judgement"]) for body in web.documents] == [
        (BAD.text, 3, "bad"),
        (BAD.text, 23, "bad"),
    ]
