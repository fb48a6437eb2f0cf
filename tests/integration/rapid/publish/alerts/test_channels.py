"""Each service gets its own format, and "sent" means delivered."""

from datetime import UTC, datetime, timedelta

import pytest
from aiosmtpd.smtp import AuthResult

from rapid.base.http.http_client import HttpClient
from rapid.base.runtime.plugins import list_entry_points
from rapid.errors import ConfigurationError
from rapid.stores.alerts.models import Severity
from rapid.stores.alerts.silences import SilenceStore
from rapid.stores.alerts.store import AlertStore
from tests.support.alertmanager import serve_alertmanager
from tests.support.alerts.messages import BAD, LAST, set_conditions
from tests.support.alerts.services import (
    PagerDuty,
    Squadcast,
    make_certificate,
    serve_mail,
    serve_web,
)

SERIOUS = BAD.model_copy(update={"severity": Severity.SERIOUS})
ANN, BOB = "ann@example.org", "bob@example.org"


def acknowledge(results) -> None:
    AlertStore(results.engine).acknowledge("LSSTCam", 1, by="ann", now=datetime.now(UTC))


def silence(results) -> int:
    now = datetime.now(UTC)
    return (
        SilenceStore(results.engine)
        .add("LSSTCam", "*", duration=timedelta(hours=1), by="bob", reason="Repair", now=now)
        .id
    )


def unsilence(results, silence_id: int) -> None:
    SilenceStore(results.engine).expire("LSSTCam", silence_id, now=datetime.now(UTC))


@pytest.fixture(params=[PagerDuty, Squadcast])
def pager(request, start_publisher):
    """Return a mock of a paging service, and the function that sends to it."""
    with serve_web(service := request.param()) as web:
        address = f"pagerduty: {'k' * 32}, url" if request.param is PagerDuty else "squadcast"
        yield service, start_publisher(f"{{{address}: '{web.url}'}}")


def test_pagerduty_has_one_incident_for_each_severity(results, start_publisher):
    with serve_web(service := PagerDuty()) as web:
        send, course = start_publisher(f"{{pagerduty: {'k' * 32}, url: '{web.url}'}}"), []
        for troubles in ([BAD.model_copy(update={"is_provisional": True})], [BAD], [SERIOUS], None, []):
            acknowledge(results) if troubles is None else set_conditions(results, *troubles)
            send()
            course.append(list(service.incidents.values()))
    assert course == [[], ["trigger"], ["resolve", "trigger"], ["resolve", "acknowledge"], ["resolve", "resolve"]]
    assert service.pages == ["warning", "error"]


def test_an_acknowledged_warning_that_becomes_serious_pages_again(results, pager):
    service, send = pager
    set_conditions(results, BAD)
    acknowledge(results)
    send()
    assert (len(service.pages), service.open) == (1, [])
    set_conditions(results, SERIOUS)
    send()
    assert (len(service.pages), len(service.open)) == (2, 1)
    set_conditions(results)
    send()
    assert service.open == []


@pytest.mark.parametrize(
    ("meanwhile", "n_pages"),
    [(lambda _: None, 2), (lambda results: set_conditions(results, SERIOUS), 2), (acknowledge, 1), (set_conditions, 1)],
    ids=["nothing happens", "it becomes serious", "it is acknowledged", "it is resolved"],
)
def test_a_pager_is_quiet_during_a_silence_and_pages_after_it_if_still_needed(results, pager, meanwhile, n_pages):
    service, send = pager
    set_conditions(results, BAD)
    send()
    silence_id = silence(results)
    send()
    meanwhile(results)
    send()
    assert (len(service.pages), service.open) == (1, [])
    unsilence(results, silence_id)
    send()
    assert (len(service.pages), len(service.open)) == (n_pages, n_pages - 1)


def test_a_chat_hears_nothing_of_a_silence(results, web, start_publisher):
    send = start_publisher(f"{{webhook: '{web.url}'}}")
    set_conditions(results, BAD)
    send()
    silence_id = silence(results)
    send()
    unsilence(results, silence_id)
    send()
    assert len(web.requests) == 1


def test_alertmanager_is_reminded_of_a_resolution_for_five_minutes(results, web, start_publisher):
    send = start_publisher(f"{{alertmanager: '{web.url}'}}")
    for conditions in ([BAD], []):
        set_conditions(results, *conditions)
        send()
    resolved_at = datetime.now(UTC)
    for step in range(1, 9):
        send(resolved_at + timedelta(seconds=61 * step))
    (firing,), (resolved,), *reminders = web.documents
    assert resolved["labels"] == firing["labels"]
    assert reminders == [[resolved]] * 5


@pytest.mark.parametrize("end", [acknowledge, set_conditions])
def test_squadcast_resolves_its_incident_at_an_acknowledgement_or_at_the_end(results, start_publisher, end):
    with serve_web(service := Squadcast()) as web:
        send = start_publisher(f"{{squadcast: '{web.url}'}}")
        set_conditions(results, BAD.model_copy(update={"text": "🌧" * 9000}))
        send()
        assert len(service.open) == 1
        end(results)
        send()
    assert service.open == []


def test_a_real_alertmanager_follows_an_alert_and_is_reminded_of_it(results, start_publisher, tmp_path):
    with serve_alertmanager(tmp_path) as url:
        send = start_publisher(f"{{alertmanager: '{url}', labels: {{team: night}}}}")

        def read(what: str = "alerts") -> list:
            return HttpClient().request("GET", f"{url}/api/v2/{what}").json()

        set_conditions(results, BAD)
        send()
        (first,) = read()
        assert (first["labels"]["team"], first["generatorURL"]) == ("night", "https://summit.example/alerts/1")
        assert BAD.text in first["annotations"]["description"]
        send(datetime.now(UTC) + timedelta(seconds=61))
        assert read()[0]["endsAt"] > first["endsAt"]
        set_conditions(results, SERIOUS)
        send()
        assert [(alert["labels"]["severity"], alert["status"]["silencedBy"]) for alert in read()] == [("serious", [])]
        silence_id = silence(results)
        send()
        assert [alert["status"]["state"] for alert in read()] == ["suppressed"]
        unsilence(results, silence_id)
        send()
        assert [alert["status"]["state"] for alert in read()] == ["active"]
        silence_id = silence(results)
        acknowledge(results)
        send()
        unsilence(results, silence_id)
        send()
        assert [len(alert["status"]["silencedBy"]) for alert in read()] == [1]
        set_conditions(results)
        send()
        assert read() == []
        assert sorted((entry["createdBy"], entry["status"]["state"]) for entry in read("silences")) == [
            (name, "expired") for name in ("ann", "bob", "bob")
        ]


def test_apprise_delivers_or_says_why_not(results, web, start_publisher, send_test):
    receiver = f"{{apprise: '{web.url.replace('http', 'json')}hook'}}"
    web.answers += [(500, "")] * 2
    assert "NOT sent: Apprise could not deliver the message: Failed to send JSON" in send_test(receiver)[1]
    set_conditions(results, SERIOUS)
    start_publisher(receiver)()
    sent = web.documents[-1]
    assert (sent["title"], sent["type"]) == (f"[LSSTCam, serious] {BAD.text}", "failure")
    assert "https://summit.example/alerts/1" in sent["message"]


@pytest.mark.parametrize(
    "template", ["{id: $alert_id, note: ['$status: $cause']}", """'{"id": "$alert_id", "note": ["$status: $cause"]}'"""]
)
def test_a_webhook_takes_headers_and_a_template_in_which_text_stays_text(results, web, start_publisher, template):
    set_conditions(results, BAD.model_copy(update={"text": 'A "quoted" $url.'}))
    start_publisher(f"{{webhook: '{web.url}', headers: {{X-Api-Key: abc}}, template: {template}}}")()
    assert (web.documents, web.requests[0].headers["X-Api-Key"]) == (
        [{"id": 1, "note": ['trigger: A "quoted" $url.']}],
        "abc",
    )


def test_a_channel_is_a_class_and_an_entry_point(send_test, tmp_path, monkeypatch):
    (tmp_path / "diary.py").write_text(
        "from pathlib import Path\n"
        "from rapid.alerts.receivers import Receiver\n"
        "class Diary(Receiver):\n"
        "    diary: Path\n"
        "    def send(self, message):\n"
        "        self.diary.write_text(message.subject)\n"
    )
    (tmp_path / "diary-1.dist-info").mkdir()
    (tmp_path / "diary-1.dist-info/entry_points.txt").write_text("[rapid.alert_channels]\ndiary = diary:Diary")
    monkeypatch.syspath_prepend(tmp_path)
    list_entry_points.cache_clear()
    try:
        assert send_test(f"{{diary: {tmp_path}/log.txt}}") == (0, "diary: sent\n")
        assert "NOT sent: the channel diary has failed" in send_test(f"{{diary: {tmp_path}/no/log.txt}}")[1]
    finally:
        list_entry_points.cache_clear()
    assert (tmp_path / "log.txt").read_text().startswith("[LSSTCam, warning] This is a test")


@pytest.mark.parametrize(
    ("answer", "option", "status"),
    [("<!DOCTYPE html><title>Log in</title>", "", 1), ("<html>OK</html>", "accept_html: true", 0), ("<ok/>", "", 0)],
)
def test_a_login_page_is_no_delivery(web, send_test, answer, option, status):
    web.answers.append((200, answer))
    assert send_test(f"{{slack: '{web.url}', {option}}}")[0] == status


@pytest.mark.parametrize("reply", ["450 greylisted", "550 unknown"])
def test_a_refused_recipient_is_reported_and_gets_its_mail_later_without_delaying_others(
    results, start_publisher, send_test, reply
):
    with serve_mail() as mailbox:
        receiver = f"{{email: [{ANN}, {BOB}], smtp: '{mailbox.address}'}}"
        mailbox.refusals[BOB] = reply
        assert send_test(receiver) == (1, f"email {ANN}, {BOB}: NOT sent to {BOB}: {reply}\n")
        mailbox.envelopes.clear()
        send = start_publisher(receiver)
        set_conditions(results, BAD)
        send(until=lambda: mailbox.read(ANN))
        set_conditions(results, LAST)
        send(until=lambda: len(mailbox.read(ANN)) == 3)
        status = send.senders[0].status
        assert (len(mailbox.read(ANN)), status.is_up, status.error) == (3, False, f"{BOB}: {reply}")
        mailbox.refusals.clear()
        start_publisher(receiver)()
    subjects = [[mail["Subject"] for mail in mailbox.read(recipient)] for recipient in (ANN, BOB)]
    assert (sorted(subjects[0]), len(subjects[0])) == (sorted(subjects[1]), 3)


def test_a_mail_whose_sender_is_refused_after_data_is_kept(results, start_publisher):
    with serve_mail() as mailbox:
        send = start_publisher(f"{{email: {ANN}, smtp: '{mailbox.address}'}}")
        mailbox.refusals["DATA"] = "554 SendAsDenied"
        set_conditions(results, BAD)
        send(until=lambda: send.senders[0].status.error)
        assert "set `sender`" in send.senders[0].status.error
        mailbox.refusals.clear()
        send()
    assert len(mailbox.read(ANN)) == 1


def test_a_relay_may_demand_starttls_without_a_login(send_test, tmp_path):
    with serve_mail(tls_context=make_certificate(tmp_path)[1], require_starttls=True) as mailbox:
        assert send_test(f"{{email: {ANN}, smtp: '{mailbox.address}'}}")[0] == 0


@pytest.mark.parametrize("has_tls", [False, True])
def test_a_relay_on_another_machine_gets_no_unverified_mail(has_tls, send_test, tmp_path, monkeypatch):
    monkeypatch.setattr("rapid.publish.alerts.channels.mail.is_loopback", lambda _host: False)
    with serve_mail(tls_context=make_certificate(tmp_path)[1] if has_tls else None) as mailbox:
        assert send_test(f"{{email: {ANN}, smtp: '{mailbox.address}'}}")[0] == 1
        assert send_test(f"{{email: {ANN}, smtp: '{mailbox.address}?tls=optional'}}")[0] == 0
    assert len(mailbox.read(ANN)) == 1


@pytest.mark.filterwarnings("ignore:Session.login_data is deprecated")
def test_a_login_needs_a_trusted_server_and_becomes_the_sender(send_test, tmp_path, monkeypatch):
    def authenticate(_server, _session, _envelope, _mechanism, login):
        return AuthResult(success=(login.login, login.password) == (b"dome@example.org", b"a/b#"))

    authority, context = make_certificate(tmp_path)
    with serve_mail(tls_context=context, authenticator=authenticate, auth_required=True) as mailbox:
        receiver = f"{{email: {ANN}, smtp: 'smtp://dome%40example.org:a%2Fb%23@{mailbox.address}'}}"
        assert "CERTIFICATE_VERIFY_FAILED" in send_test(receiver)[1]
        monkeypatch.setenv("SSL_CERT_FILE", str(authority))
        assert send_test(receiver)[0] == 0
    assert [envelope.mail_from for envelope in mailbox.envelopes] == ["dome@example.org"]


def test_port_465_starts_with_tls(read):
    assert (
        read(f"receivers: [{{email: {ANN}, smtp: 'mail.example:465'}}]").receivers[0].smtp == "smtps://mail.example:465"
    )


@pytest.mark.parametrize(
    ("receiver", "message"),
    [
        ("{email: a@b.example, smtp: 'smtp://me:12/SECRET@b.example'}", "0.smtp: .*%2F"),
        ("{webhook: 'http://me:a#SECRET@b.example'}", "0.webhook: .*%23"),
        ("{pagerdutty: SECRET}", "0: .*did you mean pagerduty"),
        ("{pagerduty: 'https://SECRET.example'}", "0: .*integration key"),
        ("{apprise: 'nowhere://SECRET'}", "0.apprise: .*tgram://"),
        ("{webhook: 'http://a.example', template: {a: $subjct}}", "0.template: .*did you mean subject"),
        ("{webhook: 'http://a.example', template: {a: '{{ subject }}'}}", r"0.template: .*\$subject"),
        ('{webhook: "http://a.example", headers: {Key: "SECRET\\n"}}', "0: .*header Key"),
        ("{webhook: 'http://a.example', headers: 'Key: SECRET'}", "0.headers: must be a mapping"),
        ("{webhook: 'http://a.example', headers: {Key: 73541}}", "0.headers: .*in quotes"),
        ("{webhook: 'http://a.example', 'http://b.example/SECRET': 1}", "0: .*space after each colon"),
        ("{pagerduty: 73541}", "0.pagerduty: .*in quotes"),
    ],
)
def test_a_mistake_in_a_receiver_is_named_without_its_secret(read, receiver, message):
    with pytest.raises(ConfigurationError, match=f"alerts.yaml: receivers.{message}") as caught:
        read(f"receivers: [{receiver}]")
    assert "SECRET" not in str(caught.value)
    assert "73541" not in str(caught.value)


def test_a_missing_space_is_named_by_its_line_without_the_secret(read):
    with pytest.raises(ConfigurationError, match=r"line 1: Key: needs a space after the colon") as caught:
        read("receivers: [{webhook: 'http://a.example', headers: {Key:SECRET}}]")
    assert "SECRET" not in str(caught.value)
