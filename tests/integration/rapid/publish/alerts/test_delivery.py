"""No message blocks a receiver, and people learn of a receiver that does not get its alerts."""

import io
from datetime import UTC, datetime

import pytest
from PIL import Image

from rapid.alerts.messages import ReportMessage
from rapid.errors import RefusedError
from rapid.publish.alerts.channels.mail import Mail
from rapid.publish.alerts.trial import LINKED_PICTURE
from rapid.stores.alerts.models import Severity
from rapid.stores.alerts.store import AlertStore
from rapid.stores.products.store import open_products
from tests.support.alerts.messages import BAD, LAST, list_statuses, set_conditions
from tests.support.alerts.receivers import make_judged_summary
from tests.support.alerts.services import serve_mail, serve_web
from tests.support.ntfy import read_topic, serve_ntfy
from tests.support.waiting import async_wait_until


@pytest.fixture
def mosaic(results, tmp_path) -> None:
    """Give the exposure of `BAD` a picture."""
    Image.effect_noise((200, 200), 50).save(file := io.BytesIO(), "JPEG")
    open_products(str(tmp_path / "products")).put("LSSTCam/mosaic.jpg", file.getvalue())
    results.put_summary(make_judged_summary(3, "b", products={"mosaic": "LSSTCam/mosaic.jpg"}))


@pytest.mark.usefixtures("mosaic")
def test_a_default_ntfy_gets_each_text_once_with_its_priority(results, start_publisher, send_test, tmp_path):
    with serve_ntfy(tmp_path) as address:
        status, output = send_test(f"{{apprise: 'ntfy://{address}/trial'}}")
        assert (status, len(read_topic(address, "trial"))) == (0, 1)
        assert "sent without its picture" in output
        assert "attachments not allowed" in output

        send = start_publisher(f"{{apprise: 'ntfy://{address}/dome'}}")
        long = BAD.model_copy(update={"severity": Severity.SERIOUS, "text": "Blurred " + "″" * 3000})
        for conditions in ([BAD], [long], [long, LAST], [LAST]):
            set_conditions(results, *conditions)
            send()
        messages = read_topic(address, "dome")
    assert [(message["title"].partition("]")[0], message.get("priority", 3)) for message in messages] == [
        ("[LSSTCam, warning", 3),
        ("[LSSTCam, serious", 4),
        ("[LSSTCam, critical", 5),
        ("[LSSTCam, resolved", 2),
    ]
    assert messages[1]["message"].endswith("https://summit.example/alerts/1")
    assert "attachments not allowed" in send.senders[0].status.notes[0]
    assert send.senders[0].status.unserved_s == 0


@pytest.mark.usefixtures("mosaic")
@pytest.mark.parametrize("status", [400, 413, 500])
@pytest.mark.parametrize("receiver", ["slack: 'http://{}'", "apprise: 'json://{}'"])
def test_a_refused_picture_is_left_out_of_real_alerts_and_of_the_test(
    results, start_publisher, send_test, receiver, status
):
    accepted = []

    def refuse_pictures(request):
        if request.json.get("attachments") and (b"image_url" in request.body or b"base64" in request.body):
            return status, "invalid_attachments"
        accepted.append(request.body)
        return 200, "ok"

    with serve_web(refuse_pictures) as web:
        receiver = f"{{{receiver.format(web.url.removeprefix('http://'))}}}"
        assert "sent without its picture" in send_test(receiver)[1]
        set_conditions(results, BAD)
        start_publisher(receiver)()
    assert (len(web.requests), len(accepted)) == (4, 2)
    assert b"2025112000003" in accepted[1]


@pytest.mark.usefixtures("mosaic")
@pytest.mark.parametrize("reply", ["552 too large", "554 no attachments"])
def test_a_mail_is_sent_without_the_picture_that_the_server_refuses(results, start_publisher, reply):
    with serve_mail() as mailbox:
        mailbox.refusals["image/jpeg"] = reply
        set_conditions(results, BAD)
        start_publisher(f"{{email: ann@example.org, smtp: '{mailbox.address}'}}")()
    (mail,) = mailbox.read("ann@example.org")
    assert mail.get_content_type() == "text/plain"


def test_a_mail_beyond_the_announced_size_is_refused_for_good():
    report = ReportMessage("id", "LSSTCam", 20261120, "A night", "Good.", "Good.", html="x" * 9000)
    with serve_mail(data_size_limit=2000) as mailbox, pytest.raises(RefusedError, match="552"):
        Mail(email="ann@example.org", smtp=mailbox.address).send_report(report, ["ann@example.org"])


def test_the_test_alert_links_to_a_picture_that_the_display_has(web, send_test):
    from rapid.display.app import STATIC_FOLDER

    assert send_test(f"{{webhook: '{web.url}', min_severity: serious}}") == (0, "webhook 127.0.0.1: sent\n")
    trigger, _ = web.documents
    assert (trigger["severity"], trigger["picture_url"].endswith(LINKED_PICTURE)) == ("serious", True)
    assert (STATIC_FOLDER.parent / LINKED_PICTURE.lstrip("/")).is_file()


@pytest.mark.parametrize("status", [400, 403, 500])
def test_a_message_that_always_fails_blocks_no_later_one(results, start_publisher, status):
    with serve_web(lambda request: (status if request.json["alert_id"] == 1 else 200, "")) as web:
        send = start_publisher(f"{{webhook: '{web.url}'}}")
        set_conditions(results, BAD)
        send(until=lambda: web.requests)
        set_conditions(results, BAD, LAST.model_copy(update={"severity": Severity.WARNING}))
        send(until=lambda: send.senders[0].status.n_sent)
    assert list_statuses(web).count((2, "trigger")) == 1


def test_a_waiting_message_is_as_current_as_its_alert(results, web, start_publisher):
    web.answers.append((503, ""))
    send = start_publisher(f"{{webhook: '{web.url}', acknowledge: true}}")
    set_conditions(results, BAD)
    send(until=lambda: web.requests)
    set_conditions(results, BAD.model_copy(update={"severity": Severity.CRITICAL}))
    AlertStore(results.engine).acknowledge("LSSTCam", 1, by="ann", now=datetime.now(UTC))
    send()
    assert [(document["status"], document["severity"]) for document in web.documents[-2:]] == [
        ("trigger", "critical"),
        ("acknowledge", "critical"),
    ]


@pytest.mark.parametrize(("status", "reason"), [(503, "503: "), (410, "410: ")])
async def test_a_failing_receiver_is_reported_until_it_works(results, start_publisher, status, reason):
    statuses = [status]
    set_conditions(results, BAD)
    with serve_web(lambda _: (statuses[-1], "")) as web:
        send = start_publisher(f"{{webhook: '{web.url}'}}")

        async def read_reports() -> dict[str, str]:
            statuses = [sender.status for sender in send.senders]
            return {one.title: one.unserved_reason for one in statuses if one.unserved_s and one.unserved_reason}

        async def is_withdrawn() -> bool:
            return not await read_reports()

        async with send.running():
            assert await async_wait_until(read_reports) == {"alert receiver 1 (webhook)": reason}
            statuses.append(200)
            set_conditions(results, BAD, LAST)
            send.senders[0].search_now()
            await async_wait_until(is_withdrawn)
