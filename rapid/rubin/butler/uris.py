"""Convert between our URIs of files and those of the Butler, the Rubin Observatory's data repository.

We write an object on a given server as ``s3+http://host:9000/bucket/key``. The Butler writes ``s3://bucket/key``
and takes the server from `S3_ENDPOINT_URL`. Our keys are verbatim, the Butler's are percent-encoded.
"""

import os
from pathlib import Path
from urllib.parse import quote, unquote, urlsplit

from rapid.errors import ConfigurationError
from rapid.stores.products.s3 import S3Location, is_s3_uri, parse_object_uri

ENDPOINT_VARIABLE = "S3_ENDPOINT_URL"


def set_butler_s3_endpoint(url: str) -> None:
    """Let the Butler use the S3 server of one of our URLs, in this process and its child processes.

    Raises
    ------
    ConfigurationError
        Raised if it already uses another server: it can use only one.
    """
    if not is_s3_uri(url):
        return
    from rapid.stores.products.s3 import parse_store_url

    endpoint = parse_store_url(url).endpoint_url
    if endpoint is None:
        return
    configured = os.environ.setdefault(ENDPOINT_VARIABLE, endpoint)
    if configured.rstrip("/") != endpoint.rstrip("/"):
        raise ConfigurationError(
            "raws", f"{endpoint} is not the server of {ENDPOINT_VARIABLE}, {configured}: the Butler can use only one"
        )


def to_butler(uri: str) -> str:
    """Return the Butler's URI of one of our files.

    Examples
    --------
    >>> to_butler("/data/a b#1.fits"), to_butler("s3://raws/a+b.fits")
    ('file:///data/a%20b%231.fits', 's3://raws/a%2Bb.fits')
    """
    if is_s3_uri(uri):
        location = parse_object_uri(uri)
        return f"s3://{location.bucket}/{quote(location.path)}"
    path = unquote(urlsplit(uri).path) if uri.startswith("file:") else uri
    return "file://" + quote(str(Path(path).absolute()))


def from_butler(uri: str) -> str:
    """Return our URI for a URI of the Butler.

    Examples
    --------
    >>> from_butler("file:///data/a%20b%231.fits")
    '/data/a b#1.fits'
    """
    parts = urlsplit(uri)
    if parts.scheme in {"", "file"}:
        return unquote(parts.path)
    if parts.scheme == "s3":
        bucket = parts.netloc.rpartition("@")[2]
        return S3Location(bucket, endpoint_url=os.environ.get(ENDPOINT_VARIABLE)).uri(unquote(parts.path.lstrip("/")))
    raise ConfigurationError("butler_repo", f"files of {parts.scheme}:// cannot be read here")
