"""Apply the observatory's proxies and certificate authorities from the environment, and handle credentials in URLs."""

import ipaddress
import os
import ssl
import urllib.request
from base64 import b64encode
from collections.abc import Mapping
from functools import lru_cache
from http.client import HTTPResponse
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
    proxies, parts = urllib.request.getproxies_environment(), urlsplit(url)
    proxy = proxies.get(parts.scheme) or proxies.get("all")
    if not proxy or urllib.request.proxy_bypass(parts.netloc.rpartition("@")[2]):
        return None
    if any(_is_in_network(parts.hostname or "", entry) for entry in proxies.get("no", "").split(",")):
        return None
    return proxy if "://" in proxy else f"http://{proxy}"


def _is_in_network(host: str, network: str) -> bool:
    """Return whether a host is an address in a network such as ``10.0.0.0/8``, a form that clusters put in ``no_proxy``."""
    try:
        return ipaddress.ip_address(host) in ipaddress.ip_network(network.strip(), strict=False)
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


def open_url(url: str, headers: Mapping[str, str], *, timeout_s: float) -> HTTPResponse:
    """GET a URL, following redirects without forwarding credentials. Raises like `urllib.request.urlopen`."""
    url, auth_header = split_credentials(url)
    request = urllib.request.Request(url, headers=dict(headers))  # noqa: S310 - callers have checked the scheme
    for name, value in auth_header.items():
        request.add_unredirected_header(name, value)
    proxy = find_proxy(url)
    handlers: list[urllib.request.BaseHandler] = [urllib.request.ProxyHandler({request.type: proxy} if proxy else {})]
    handlers.append(urllib.request.HTTPSHandler(context=make_ssl_context()))
    response: HTTPResponse = urllib.request.build_opener(*handlers).open(request, timeout=timeout_s)
    return response
