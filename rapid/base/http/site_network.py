"""Apply the observatory's proxies and certificate authorities from the environment, and handle credentials in URLs."""

import ipaddress
import os
import ssl
from base64 import b64encode
from functools import lru_cache
from urllib.parse import unquote_to_bytes, urlsplit

CA_VARIABLES = ("SSL_CERT_FILE", "REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE")
"""Variables that may name a file with the site's own certificate authorities."""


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


def find_proxy(url: str) -> str | None:
    """Return the proxy for a URL from ``http_proxy``, ``https_proxy`` or ``all_proxy``, unless ``no_proxy`` exempts it."""
    parts = urlsplit(url)
    proxy = _read_proxy_variable(parts.scheme) or _read_proxy_variable("all")
    exemptions = (entry.strip().lower() for entry in _read_proxy_variable("no").split(","))
    if not proxy or any(_is_exempt(parts.hostname or "", parts.port, entry) for entry in exemptions):
        return None
    return complete_proxy_url(proxy)


def complete_proxy_url(proxy: str) -> str:
    """Return the URL of a proxy with a scheme that urllib3 knows. Desktops write ``socks://`` for SOCKS 5.

    Examples
    --------
    >>> complete_proxy_url("proxy:3128"), complete_proxy_url("socks://proxy:1080/")
    ('http://proxy:3128', 'socks5h://proxy:1080/')
    """
    scheme, separator, address = proxy.partition("://")
    return (
        f"{'socks5h' if scheme.lower() == 'socks' else scheme.lower()}://{address}" if separator else f"http://{proxy}"
    )


def _read_proxy_variable(kind: str) -> str:
    """Return ``KIND_proxy``. As in curl, the name in lower case has precedence, even if its value is empty."""
    return os.environ.get(f"{kind}_proxy", os.environ.get(f"{kind.upper()}_PROXY", "")).strip()


def _is_exempt(host: str, port: int | None, entry: str) -> bool:
    """Return whether an entry of ``no_proxy`` covers a server: ``*``, its host or a domain of it, or its network."""
    domain = entry.lstrip("*.")
    is_named = bool(domain) and any(f".{name}".endswith(f".{domain}") for name in (host, f"{host}:{port}"))
    return entry == "*" or is_named or _is_in_network(host, entry.strip("[]"))


def _is_in_network(host: str, network: str) -> bool:
    """Return whether a host is an address in a network such as ``10.0.0.0/8``, a form that clusters put in ``no_proxy``."""
    try:
        return ipaddress.ip_address(host) in ipaddress.ip_network(network, strict=False)
    except ValueError:
        return False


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
