"""Known secrets are hidden, and ordinary text is left as it is."""

import io
import json

import pytest

from rapid.errors import ConfigurationError, StoreError
from rapid.redaction import RedactedOutput, describe_server, hide_known_secrets, remember_setting, remember_url


def test_a_login_of_ordinary_words_is_hidden_only_where_it_stands_as_a_login():
    remember_url("postgresql://rapid:worker@db/rapid")
    line = json.dumps({"role": "worker", "event": "start `rapid up` in /data/rapid"})
    assert hide_known_secrets(line) == line
    error = StoreError('postgresql://rapid:***@db/rapid: authentication failed for user "rapid"')
    assert error.message == 'postgresql://...@db/rapid: authentication failed for user "..."'


def test_the_key_in_a_path_is_hidden_but_not_the_name_of_a_camera():
    remember_url("https://chat.example/hooks/LSSTComCam/8fj3k2l9x")
    assert hide_known_secrets("LSSTComCam: /hooks/8fj3k2l9x failed") == "LSSTComCam: /hooks/... failed"


def test_the_logins_in_a_mapping_are_hidden_in_errors_and_tracebacks():
    remember_setting("kafka", {"servers": "broker1:9092", "options": {"sasl.password": 'a"long/password'}})
    assert ConfigurationError("kafka", 'broker1:9092 refuses a"long/password').reason == "broker1:9092 refuses ..."
    print(json.dumps('a"long/password'), "a%22long%2Fpassword", file=RedactedOutput(stream := io.StringIO()))
    assert stream.getvalue() == '"..." ...\n'


@pytest.mark.parametrize(
    ("url", "shown"),
    [
        ("https://example.webhook.office.com/b2/key@tenant/hook", "https://example.webhook.office.com"),
        ("http://[::1]:8086?p=key", "http://[::1]:8086"),
        ("http://me:pass#word@host", "http://..."),
        ("http://me:p@ss/word@host", "http://..."),
        ("key", "..."),
    ],
)
def test_only_the_server_of_a_url_is_shown(url, shown):
    assert describe_server(url) == shown
