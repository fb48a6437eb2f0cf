"""Apply the observatory's proxies and certificate authorities from the environment, and handle credentials in URLs."""

import ipaddress
import os
import socket
import ssl
from base64 import b64encode
from functools import lru_cache
from urllib.parse import unquote_to_bytes, urlsplit

CA_VARIABLES = ("SSL_CERT_FILE", "REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE")
"""Variables that may name a file with the site's own certificate authorities."""


def is_loopback(address: str) -> bool:
    """Return whether a server that listens on an address or name can be reached only from this machine."""
    try:
        found = socket.getaddrinfo(address, None)
    except (OSError, UnicodeError):
        return False
    return all(ipaddress.ip_address(entry[4][0]).is_loopback for entry in found)


def make_ssl_context() -> ssl.SSLContext:
    """Return a TLS context that trusts the system's certificate authorities and those that `CA_VARIABLES` name.

    Raises
    ------
    OSError
        Raised, naming the variable, if one of the files cannot be read.
    """
    return _load_context(tuple(os.environ.get(name, "") for name in CA_VARIABLES))


@lru_cache(maxsize=4)
def _load_context(paths: tuple[str, ...]) -> ssl.SSLContext:
    context = ssl.create_default_context()  # it reads SSL_CERT_FILE itself
    for path, variable in dict(zip(paths, CA_VARIABLES, strict=True)).items():
        try:
            if path and path != paths[0]:
                context.load_verify_locations(*((None, path) if os.path.isdir(path) else (path, None)))  # noqa: PTH112 - a string
        except OSError as error:
            raise OSError(f"the certificates in {variable}={path} cannot be read: {error}") from error
    return context


def adapt_proxy_variables() -> None:
    """Give the proxies in the environment a scheme that requests knows. Desktops write ``socks://`` for SOCKS 5."""
    for name, proxy in list(os.environ.items()):
        if name.lower().endswith("_proxy") and proxy.startswith("socks://"):
            os.environ[name] = proxy.replace("socks", "socks5h", 1)


def split_credentials(url: str, header: str = "Authorization") -> tuple[str, dict[str, str]]:
    """Return a URL without its credentials, and the basic-authentication header that carries them.

    Examples
    --------
    >>> split_credentials("http://me:p%2Fw@host/x"), split_credentials("http://host/a@b")
    (('http://host/x', {'Authorization': 'Basic bWU6cC93'}), ('http://host/a@b', {}))
    """
    parts = urlsplit(url)
    if parts.username is None:
        return url, {}
    user_and_password = b":".join(unquote_to_bytes(part) for part in (parts.username, parts.password or ""))
    bare_url = parts._replace(netloc=parts.netloc.rpartition("@")[2]).geturl()
    return bare_url, {header: f"Basic {b64encode(user_and_password).decode()}"}
