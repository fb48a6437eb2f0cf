"""Keep secrets out of error texts, logs and statuses.

The secrets of a URL are its login, its path and its query. There are two defences:

* `hide_secrets` cleans the text that one server or library has returned, with the secrets of that call. It is strict: it
  also hides ordinary words, and fragments of secrets that were cut off or encoded.
* `hide_known_secrets` cleans every `RapidError` and every line of the log, with all secrets that this process was
  configured with. It must leave ordinary text alone, so it hides a word like ``rapid`` only where it stands as a login.
"""

import html
import json
import os
import re
from base64 import b64encode
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, NamedTuple, TextIO
from urllib.parse import quote, unquote

PLACEHOLDER = "..."

MIN_WORD_LENGTH = 3
"""Length below which a word is not compared with secrets, because it would match by chance."""

FRAGMENT_LENGTH = 6
"""Number of consecutive characters that a word must share with a secret to count as a fragment of it."""

SECRET_VARIABLES = ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "PGPASSWORD")
"""Environment variables from which libraries read the logins of stores."""

_WORD = re.compile(r"[^\W_]+")
_URL = re.compile(r"([A-Za-z][\w+.-]*://|)([^/?#]*)([^?#]*)[?#]?(.*)", re.DOTALL)
_HOST_AND_PORT = re.compile(r"(\[[\w:.%]+\]|[\w.-]+)(:\d{1,5})?")
_PASSWORD_NAME = re.compile(r"pass|pwd|token|secret|key$|key\.pem|credential", re.IGNORECASE)
_SECRET_KEY = re.compile(
    r"passw|passphrase|pwd|token|secret|credential|authorization|(api|access|private).?key", re.IGNORECASE
)
"""The keys of secrets among science settings, in which ``bandpass`` and ``header_key`` are harmless."""
_ASSIGNMENT = re.compile(
    rf"""([\w.-]*(?:{_PASSWORD_NAME.pattern}|key(?=\s*=))[\w.-]*["']?(?:\s*=\s*|:\s+|(?<=["']):))("[^"]*"|'[^']*'|[^\s&;]+)""",
    re.IGNORECASE,
)
"""A secret after its name, as in a connection string, a query, JSON or YAML."""
_ADDRESS = re.compile(
    r"(?P<scheme>[a-z][\w+.-]+:/+|https?(?::|/+))(?P<rest>.*)"
    r"|(?P<bare>\S*:\S*@.*|[^/\s]+@.*|(?:[\w.-]+\.[a-z]{2,}|[\d.]{7,}|localhost|[\w.-]+:\d+)/.*)",
    re.IGNORECASE | re.DOTALL,
)
"""A URL, even if its scheme is mistyped or missing, or `pathlib` has taken a slash from it."""
_STORE_SCHEMES = ("redis", "valkey", "unix", "postgres", "sqlite", "s3", "file", "butler")
"""The starts of the schemes whose path names a database, bucket or folder."""
_USER_NAME = re.compile(r"user(name)?$", re.IGNORECASE)
_WORDS_BEFORE_USER = ('user "', 'role "', 'user \\"', 'role \\"', "user=", "User ", "'AUTH' '")
"""How PostgreSQL and Redis quote a user name in their errors, also within JSON."""

_known_secrets: set[tuple[str, str, str]] = set()
"""Each known secret, with the regular expressions that must match before and after it."""


class _UrlParts(NamedTuple):
    """The parts of a URL. Unlike `urllib.parse.urlsplit`, this accepts any text, because a wrong URL has secrets too."""

    scheme: str
    logins: list[str]
    """The login. There is a second reading if the password may contain a ``/``, ``?`` or ``#`` that is not encoded."""

    server: str
    """Host and port; empty if they cannot be told apart from a login."""

    segments: list[str]
    parameters: list[tuple[str, str]]

    @classmethod
    def parse(cls, url: str) -> "_UrlParts":
        scheme, authority, path, query = _URL.findall(url)[0]
        login, _, server = authority.rpartition("@")
        longest_login = url.removeprefix(scheme).rpartition("@")[0]
        is_ambiguous = longest_login != login and (":" in server or bool(login))
        pairs = [pair.partition("=") for pair in re.split("[&#]", query) if pair]
        return cls(
            scheme,
            logins=list(filter(None, [login, longest_login if is_ambiguous else ""])),
            server=server if scheme and _HOST_AND_PORT.fullmatch(server) and not is_ambiguous else "",
            segments=list(filter(None, path.split("/"))),
            parameters=[(name, value if separator else name) for name, separator, value in pairs],
        )


def describe_server(url: str) -> str:
    """Return the scheme, host and port of a URL, which are all that may be shown of it.

    Examples
    --------
    >>> describe_server("https://me:word@chat.example:8065/hooks/key?team=night"), describe_server("http://me:12/34@host")
    ('https://chat.example:8065', 'http://...')
    """
    parts = _UrlParts.parse(url)
    return f"{parts.scheme}{parts.server or PLACEHOLDER}"


def list_login_secrets(login: str) -> list[str]:
    """Return the user name and password of ``USER:PASSWORD``, and the form in which HTTP and SMTP send them."""
    user, _, password = map(unquote, login.partition(":"))
    encoded = (f"{user}:{password}", f"\0{user}\0{password}", user, password)
    return [*login.split(":", 1), *(b64encode(text.encode(errors="replace")).decode() for text in encoded)]


def list_url_secrets(url: str) -> list[str]:
    """Return everything in a URL except its scheme, host, port and the names of its parameters."""
    parts = _UrlParts.parse(url)
    login_secrets = [secret for login in parts.logins for secret in list_login_secrets(login)]
    return [*login_secrets, *parts.segments, *(value for _, value in parts.parameters)]


def _list_spellings(secret: str) -> set[str]:
    """Return the ways in which a secret is written in URLs, JSON and HTML."""
    plain = unquote(secret)
    return {secret, plain, quote(plain, safe="", errors="replace"), json.dumps(plain)[1:-1], html.escape(plain)}


def _list_fragments(word: str) -> Iterator[str]:
    return (word[start : start + FRAGMENT_LENGTH] for start in range(len(word) - FRAGMENT_LENGTH + 1))


def hide_secrets(text: str, secrets: Iterable[str]) -> str:
    """Return a text without any word that is a secret, is a word of one, or has a fragment of one.

    Examples
    --------
    >>> hide_secrets('404: {"path": "%2Fhooks%2FXQ7K2M", "error": "no team"}', ["hooks", "xq7k2m9z"])
    '404: {"path": "%...", "error": "no team"}'
    """
    spellings = {spelling for secret in secrets for spelling in _list_spellings(secret)}
    for spelling in sorted(spellings, key=len, reverse=True):
        if len(spelling) >= MIN_WORD_LENGTH and not spelling.isalnum():
            text = text.replace(spelling, PLACEHOLDER)
    words = {word for word in _WORD.findall(" ".join(spellings).lower()) if len(word) >= MIN_WORD_LENGTH}
    fragments = {fragment for word in words for fragment in _list_fragments(word)}

    def hide(match: re.Match[str]) -> str:
        word = match[0].lower()
        is_secret = word in words or not fragments.isdisjoint(_list_fragments(word))
        # An escape sequence such as %2F or \u002f joins the word that follows it.
        is_escaped = text.endswith(("%", "\\"), 0, match.start()) and word.endswith(tuple(words))
        return PLACEHOLDER if is_secret or is_escaped else match[0]

    return re.sub(r"\.\.\.(?:[^\w\s\"']{1,2}\.\.\.)+", PLACEHOLDER, _WORD.sub(hide, text))


def _remember(secret: str, *, after: str = r"(?<![^\W_])|(?<=%2F)", before: str = r"(?![^\W_])") -> None:
    """Hide a secret from now on, wherever it stands between two regular expressions of zero width."""
    if secret:
        _known_secrets.update({(spelling, after, before) for spelling in _list_spellings(secret)})


def remember_password(password: str) -> None:
    """Hide a password or token from now on. One that may be an ordinary word is hidden only where it is quoted."""
    if len(password) >= 12 or (len(password) >= FRAGMENT_LENGTH and not (password.isalpha() and password.islower())):
        _remember(password)
    else:
        _remember(password, after="(?<=')|(?<=password=)", before=r"(?=['&\s]|$)")


def _remember_user(user: str) -> None:
    _remember(user, after="|".join(f"(?<={re.escape(words)})" for words in _WORDS_BEFORE_USER))


def _remember_parameter(name: str, value: str) -> None:
    if _PASSWORD_NAME.search(name):
        remember_password(value)
    elif _USER_NAME.search(name):
        _remember_user(value)


def _looks_like_key(text: str) -> bool:
    """Return whether a part of a path or query looks generated, unlike the name of a route or of a camera."""
    return len(text) >= 20 or (len(text) >= 8 and not text.isdigit() and any(map(str.isdigit, text)))


def remember_url(url: str) -> None:
    """Hide the secrets of a URL from now on. The path of a store names a database, bucket or folder, and is not hidden."""
    parts = _UrlParts.parse(url)
    for login in parts.logins:
        user, _, password = login.partition(":")
        for shown in (login, user, f"{user}:***"):  # SQLAlchemy prints the last form
            _remember(shown, after="(?<=//)", before="(?=@)")
        _remember_user(user)
        remember_password(password)
    is_web = not parts.scheme.lower().startswith(_STORE_SCHEMES)
    for name, value in parts.parameters:
        _remember_parameter(name, value)
        if is_web or _PASSWORD_NAME.search(name):
            _remember(value, after=f"(?<=[?&]{re.escape(name)}=)")
    if is_web:
        for key in filter(_looks_like_key, [*parts.segments, *(value for _, value in parts.parameters)]):
            _remember(key)


def remember_setting(name: str, value: object) -> None:
    """Hide the secrets in a setting from now on: those of URLs, and the logins that mappings have under their usual names."""
    if isinstance(value, Mapping):
        for inner_name, inner_value in value.items():
            remember_setting(str(inner_name), inner_value)
    elif isinstance(value, list | tuple):
        for item in value:
            remember_setting(name, item)
    elif isinstance(value, str | os.PathLike):
        text = str(value)
        for _, secret in _ASSIGNMENT.findall(text):
            remember_password(secret.strip("\"'"))
        if url := text if "://" in text else _repair_url(text):
            remember_url(url)
        else:
            _remember_parameter(name, text)


def _repair_url(text: str) -> str | None:
    """Return a text as a URL with a scheme; None if it does not look like an address."""
    if (match := _ADDRESS.fullmatch(text.strip())) is None or os.path.lexists(text):
        return None
    return f"https://{match['bare']}" if match["bare"] else f"{match['scheme'].rstrip(':/')}://{match['rest']}"


def redact_value(text: str) -> str:
    """Return the value of a setting without what may be a secret. It need not be valid, nor under the right name.

    Examples
    --------
    >>> [redact_value(text) for text in (":word@host:6379", "host=db password=word", "https:/chat.example/hooks/word")]
    ['...@host:6379', 'host=db password=...', 'https:/chat.example/...']
    >>> [redact_value(text) for text in ("redis://me:word/0", "tgram://12:word/34", "s3://raws/LSSTCam", "/data/raws")]
    ['redis://...', 'tgram://...', 's3://raws/LSSTCam', '/data/raws']
    """
    text = _ASSIGNMENT.sub(rf"\1{PLACEHOLDER}", text)
    if (match := _ADDRESS.fullmatch(text.strip())) is None or os.path.lexists(text):
        return hide_known_secrets(re.sub(r"(?<=://).*@", f"{PLACEHOLDER}@", text))
    scheme = match["scheme"] or ""
    login, _, address = (match["bare"] or match["rest"]).rpartition("@")
    server, slash, path = address.partition("/")
    is_store = scheme.lower().startswith(_STORE_SCHEMES)
    is_web = not scheme or scheme.lower().startswith("http")
    if not (is_store or is_web) or re.search(r":(?!\d+(?:[,?]|$))", server.rpartition("]")[2]):
        return scheme + PLACEHOLDER  # a token, or a login without its server
    if is_web and ("hook" in address.lower() or any(map(_looks_like_key, re.split("[/?&=]", path)))):
        path = path and PLACEHOLDER
    return hide_known_secrets(f"{scheme}{login and f'{PLACEHOLDER}@'}{server}{slash}{path}")


def redact_document(value: Any, name: str = "") -> Any:
    """Return a document without the values whose keys name a secret, and without the secrets in its URLs.

    Examples
    --------
    >>> redact_document({"steps": [{"apiKey": "word", "bandpass": "r", "url": "https://me:word@host/stars"}]})
    {'steps': [{'apiKey': '...', 'bandpass': 'r', 'url': 'https://...@host/stars'}]}
    """
    if _SECRET_KEY.search(name) and value:
        return PLACEHOLDER
    if isinstance(value, Mapping):
        return {key: redact_document(item, str(key)) for key, item in value.items()}
    if isinstance(value, list):
        return [redact_document(item) for item in value]
    if isinstance(value, str):
        return hide_known_secrets(re.sub(r"\w+://\S+", lambda url: redact_value(url[0]), value))
    return value


def remember_environment() -> None:
    """Hide the logins of proxies and stores that the environment has from now on."""
    for name, value in os.environ.items():
        if name in SECRET_VARIABLES:
            remember_password(value)
        elif name.lower().endswith(("_proxy", "endpoint_url")):
            remember_url(value)


def forget_secrets() -> None:
    """Forget all secrets, so that the tests of one process do not depend on each other."""
    _known_secrets.clear()


def hide_known_secrets(text: str) -> str:
    """Return a text without the secrets that this process has been told to remember."""
    present = [known for known in _known_secrets.copy() if known[0] in text]
    for secret, after, before in sorted(present, key=lambda known: -len(known[0])):  # one may contain another
        text = re.sub(f"(?:{after}){re.escape(secret)}{before}", PLACEHOLDER, text)
    return text


class RedactedOutput:
    """A wrapper of a text stream that hides the known secrets, for example in the traceback of a crash."""

    def __init__(self, stream: TextIO) -> None:
        self._stream = stream

    def write(self, text: object) -> int:
        """Write text without its secrets."""
        if not isinstance(text, str):  # Click writes empty bytes to find out whether a stream is binary
            raise TypeError("a text stream takes only text")
        return self._stream.write(hide_known_secrets(text))

    def __getattr__(self, name: str) -> Any:
        return getattr(self._stream, name)


remember_environment()  # for child processes and scripts, which load no settings
