"""S3: URLs of objects and stores, and products in a bucket.

A store is written ``s3://bucket/prefix?endpoint_url=http://host:9000&profile=NAME&region=NAME&proxy=URL`` or
``s3+http://host:9000/bucket/prefix``. A URL without an endpoint uses `S3_ENDPOINT_URL` or boto3's own
``AWS_ENDPOINT_URL`` from the environment. One object is written ``s3://bucket/key`` or
``s3+http://host:9000/bucket/key``, its key verbatim (no quoting). boto3 finds the credentials (environment,
files, pod identity); URLs must not contain them, because logs and process lists show URLs.
"""

import hashlib
import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from functools import lru_cache
from pathlib import Path
from typing import TYPE_CHECKING, Any
from urllib.parse import parse_qsl

from botocore.exceptions import BotoCoreError, ClientError

from rapid.base.runtime.lazy_modules import lazy_module
from rapid.base.text.plain_text import strip_credentials
from rapid.definitions.bucket_options import list_buckets_with_options
from rapid.errors import ConfigurationError, NotFoundError, RapidError, Store, StoreError
from rapid.stores.products.naming import PRODUCT_HASH, StoredFile, check_key, is_safe_key

if TYPE_CHECKING:
    import boto3
    from botocore import config
else:
    boto3, config = lazy_module("boto3"), lazy_module("botocore.config")

NOT_FOUND_CODES = {"404", "NoSuchKey", "NotFound"}
ACCESS_DENIED_CODES = {"403", "AccessDenied", "InvalidAccessKeyId", "SignatureDoesNotMatch"}

STORES_BY_KIND = {"raw": Store.RAWS, "bucket": Store.RAWS, "product": Store.PRODUCTS, "products": Store.PRODUCTS}

CREDENTIAL_FILES = {"AWS_SHARED_CREDENTIALS_FILE": "~/.aws/credentials", "AWS_CONFIG_FILE": "~/.aws/config"}

READ_TIMEOUT_S = 15.0
"""Time without receiving a byte after which a request is repeated, which may reach another gateway [s]."""

CREDENTIALS_IN_URL_MESSAGE = "credentials belong in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, not in a URL"


@dataclass(frozen=True)
class S3Location:
    """A bucket, its server, and a prefix or key in it.

    Attributes
    ----------
    path
        Prefix or key, without a leading slash.
    endpoint_url
        None to use the endpoint of the environment.
    proxy
        The URL of a web proxy for this server alone; None to use that of the environment.
    """

    bucket: str
    path: str = ""
    endpoint_url: str | None = None
    region: str | None = None
    profile: str | None = None
    proxy: str | None = None

    @property
    def prefix(self) -> str:
        """The beginning of the keys below this location; empty for a whole bucket."""
        return f"{self.path}/" if self.path else ""

    def uri(self, key: str) -> str:
        """Return the URI of an object in this bucket; it includes the server, so that it works in any process."""
        if self.endpoint_url is None:
            return f"s3://{self.bucket}/{key}"
        return f"s3+{self.endpoint_url.rstrip('/')}/{self.bucket}/{key}"


def is_s3_uri(uri: str) -> bool:
    """Whether a text is the URI of an S3 object or store."""
    return uri.startswith(("s3://", "s3+http://", "s3+https://"))


def parse_object_uri(uri: str) -> S3Location:
    """Read the URI of one object (or of a prefix), its key verbatim. A raw gets the options of its bucket's URL.

    Examples
    --------
    >>> parse_object_uri("s3+http://localhost:9000/raws/LSSTCam/a b.fits").path
    'LSSTCam/a b.fits'

    Raises
    ------
    ConfigurationError
        Raised if the URI is not valid.
    """
    location = _split_uri(uri)
    for bucket in map(parse_store_url, list_buckets_with_options()):
        if location.uri(location.path).startswith(bucket.uri(bucket.path)):
            return replace(bucket, path=location.path)
    return location


def _split_uri(uri: str) -> S3Location:
    scheme, separator, rest = uri.partition("://")
    if not separator or not is_s3_uri(uri):
        raise ConfigurationError("url", f"{strip_credentials(uri)!r} is not s3://bucket/key")
    endpoint_url = None
    if scheme != "s3":
        host, _, rest = rest.partition("/")
        endpoint_url = f"{scheme.removeprefix('s3+')}://{host}"
    bucket, _, path = rest.partition("/")
    if "@" in bucket or (endpoint_url and "@" in endpoint_url):
        raise ConfigurationError("url", CREDENTIALS_IN_URL_MESSAGE)
    if not bucket:
        raise ConfigurationError("url", f"{uri!r} names no bucket")
    return S3Location(bucket=bucket, path=path, endpoint_url=endpoint_url)


def parse_store_url(url: str) -> S3Location:
    """Read the URL of a store, with its options.

    Raises
    ------
    ConfigurationError
        Raised if the URL is not valid or has an unknown option.
    """
    address, _, query = url.partition("?")
    if "@" in query:
        raise ConfigurationError("url", CREDENTIALS_IN_URL_MESSAGE)  # in endpoint_url, or a password that contains "?"
    location = _split_uri(address)
    if ":" in location.bucket:
        raise ConfigurationError(
            "url", f"the bucket {location.bucket} has a tenant; use its name alone, with a key of that tenant"
        )
    options = dict(parse_qsl(query))
    unknown = options.keys() - {"endpoint_url", "region", "profile", "proxy"}
    if unknown:
        raise ConfigurationError("url", f"option {min(unknown)!r} is not one of endpoint_url, region, profile, proxy")
    endpoint_url = options.get("endpoint_url", location.endpoint_url)
    for name, server in (("endpoint_url", endpoint_url), ("proxy", options.get("proxy"))):
        if server is not None and not server.startswith(("http://", "https://")):
            raise ConfigurationError("url", f"{name} {server!r} is not http:// or https://")
    return S3Location(
        bucket=location.bucket,
        path=location.path.strip("/"),
        endpoint_url=endpoint_url,
        region=options.get("region"),
        profile=options.get("profile"),
        proxy=options.get("proxy"),
    )


class NotS3Error(BotoCoreError):
    """The response is not from an S3 server, for example the error page of a proxy or an endless redirect."""

    fmt = "the response is not from an S3 server ({reason})"


def _wrap_parser_errors(client: Any) -> None:
    """Make a client raise `NotS3Error` in place of the parsing errors that boto3 does not wrap."""
    from botocore.parsers import ResponseParserError  # boto3 has loaded it by now; it takes a second

    call = client._make_api_call

    def call_with_wrapped_errors(operation: str, arguments: dict[str, Any]) -> Any:
        try:
            return call(operation, arguments)
        except (ResponseParserError, ValueError, RecursionError) as error:
            raise NotS3Error(reason=type(error).__name__) from error

    client._make_api_call = call_with_wrapped_errors


def _read_state_of_keys() -> tuple[tuple[int, int], ...]:
    """Return a value that changes when a file of credentials does."""
    states = []
    for variable, default in CREDENTIAL_FILES.items():
        with suppress(OSError, RuntimeError):
            status = Path(os.environ.get(variable, default)).expanduser().stat()
            states.append((status.st_ino, status.st_mtime_ns))
    return tuple(states)


@lru_cache(maxsize=16)
def _client(endpoint_url: str | None, region: str | None, profile: str | None, proxy: str | None, _key: object) -> Any:
    session = boto3.session.Session(profile_name=profile, region_name=region or None)
    client = session.client(
        "s3",
        endpoint_url=endpoint_url or os.environ.get("S3_ENDPOINT_URL"),
        region_name=session.region_name or "us-east-1",
        config=config.Config(
            connect_timeout=5,
            read_timeout=READ_TIMEOUT_S,
            retries={"mode": "standard", "total_max_attempts": 3},
            max_pool_connections=32,
            proxies={"http": proxy, "https": proxy} if proxy else None,
            # Ceph and older servers refuse the checksum trailers that newer boto3 sends by default.
            request_checksum_calculation="when_required",
            response_checksum_validation="when_required",
            s3={"addressing_style": "path"} if endpoint_url else {},
        ),
    )
    _wrap_parser_errors(client)
    return client


def client_for(location: S3Location) -> Any:
    """Return a client for a location. Threads share it, until a file of credentials changes.

    Raises
    ------
    ConfigurationError
        Raised if the profile or endpoint cannot be used.
    """
    cache_key = os.getpid(), _read_state_of_keys()  # Connections must not be shared across a fork.
    try:
        return _client(location.endpoint_url, location.region, location.profile, location.proxy, cache_key)
    except (BotoCoreError, ValueError) as error:
        raise ConfigurationError("url", str(error)) from error


def as_rapid_error(error: Exception, *, kind: str, key: str) -> RapidError:
    """Convert the error of a failed S3 call to a `RapidError`."""
    facts = {"key": key} | ({"store": STORES_BY_KIND[kind]} if kind in STORES_BY_KIND else {})
    if isinstance(error, ClientError):
        code = str(error.response.get("Error", {}).get("Code", ""))
        if code in NOT_FOUND_CODES:
            return NotFoundError(kind, key)
        reason = "access refused" if code in ACCESS_DENIED_CODES else str(error)
        return StoreError(f"{kind} {key}: {reason}", s3_code=code, **facts)
    return StoreError(f"{kind} {key}: {error}", **facts)


S3_ERRORS: tuple[type[Exception], ...] = (BotoCoreError, ClientError)


@contextmanager
def s3_errors(kind: str, key: str) -> Iterator[None]:
    """Raise the errors of the S3 client as `as_rapid_error` converts them."""
    try:
        yield
    except S3_ERRORS as error:
        raise as_rapid_error(error, kind=kind, key=key) from error


def ping_server(location: S3Location) -> None:
    """Return once the bucket's server responds, even if it denies access; raises `S3_ERRORS`."""
    try:
        client_for(location).head_bucket(Bucket=location.bucket)
    except ClientError as error:
        if error.response.get("ResponseMetadata", {}).get("HTTPStatusCode", 500) >= 500:
            raise


def fetch_object(location: S3Location, key: str, *, offset: int = 0, length: int | None = None) -> bytes:
    """Return an object's bytes, or a range of them.

    Raises
    ------
    BotoCoreError, ClientError
        Raised by boto3 (`S3_ERRORS`), also if the download is interrupted; `as_rapid_error` converts them.
    """
    range_option = {} if length is None else {"Range": f"bytes={offset}-{offset + length - 1}"}
    response: Any = client_for(location).get_object(Bucket=location.bucket, Key=key, **range_option)
    # Not `with response["Body"] as body`: that yields the raw connection, whose errors are not those of boto3.
    body = response["Body"]
    try:
        data: bytes = body.read()
    finally:
        body.close()
    return data


class S3Store:
    """Products as objects in a bucket. ``place`` is the location of the store: its bucket, key prefix and server."""

    def __init__(self, place: S3Location) -> None:
        self.place = place
        self._prefix = place.prefix

    @property
    def _s3(self) -> Any:
        return client_for(self.place)

    def put(self, key: str, data: bytes, *, content_type: str = "application/octet-stream") -> None:
        """Write a product in one PUT: a reader sees the old or the new product, never a partial one."""
        object_key = self._prefix + check_key(key)
        try:
            self._s3.put_object(Bucket=self.place.bucket, Key=object_key, Body=data, ContentType=content_type)
        except S3_ERRORS as error:
            # A missing bucket is not a missing product.
            converted_error = as_rapid_error(error, kind="product", key=key)
            if not isinstance(converted_error, StoreError):
                converted_error = StoreError(f"product {key}: {error}", store=Store.PRODUCTS)
            raise converted_error from error

    def get(self, key: str) -> bytes:
        """Return a product's bytes."""
        if not is_safe_key(key):
            raise NotFoundError("product", key)
        with s3_errors("product", key):
            return fetch_object(self.place, self._prefix + key)

    def exists(self, key: str) -> bool:
        """Whether a product exists."""
        if not is_safe_key(key):
            return False
        try:
            self._s3.head_object(Bucket=self.place.bucket, Key=self._prefix + key)
        except S3_ERRORS as error:
            converted_error = as_rapid_error(error, kind="product", key=key)
            if isinstance(converted_error, NotFoundError):
                return False
            raise converted_error from error
        return True

    def list(self, prefix: str = "") -> Iterator[str]:
        """Yield the keys that start with a prefix, in order."""
        return (file.key for file in self._list_objects(prefix))

    def list_folders(self, folder: str) -> Iterator[str]:
        """Yield the names of the folders in a folder."""
        for page in self._list_pages(f"{folder}/", Delimiter="/"):
            yield from (entry["Prefix"].split("/")[-2] for entry in page.get("CommonPrefixes", ()))

    def list_files(self, folder: str) -> Iterator[StoredFile]:
        """Yield all objects below a folder, except the markers that some tools make for folders."""
        return (file for file in self._list_objects(f"{folder.removesuffix('/')}/") if file.name)

    def _list_objects(self, prefix: str) -> Iterator[StoredFile]:
        for page in self._list_pages(prefix):
            for entry in page.get("Contents", ()):
                key = entry["Key"].removeprefix(self._prefix)
                yield StoredFile(key, entry["Size"], entry["LastModified"], entry.get("ETag", "").strip('"'))

    def _list_pages(self, prefix: str, **options: str) -> Iterator[Any]:
        pages = self._s3.get_paginator("list_objects_v2")
        with s3_errors("products", prefix):
            yield from pages.paginate(Bucket=self.place.bucket, Prefix=self._prefix + prefix, **options)

    def has_checksum(self, file: StoredFile, algorithm: str, checksum: str) -> bool:
        """Return whether a listed object has a checksum. It is downloaded only if its ETag is not that checksum."""
        if algorithm == PRODUCT_HASH and file.revision == checksum:
            return True
        return hashlib.new(algorithm, self.get(file.key), usedforsecurity=False).hexdigest() == checksum

    def delete_file(self, file: StoredFile) -> bool:
        """Remove a listed object, unless it has been written again since it was listed."""
        # Many servers ignore or refuse a condition on DELETE, so the object is listed once more.
        if next(self._list_objects(file.key), None) != file:
            return False
        self.delete(file.key)
        return True

    def locate(self, key: str) -> str:
        """Return the URI of a listed object."""
        return self.place.uri(self._prefix + key)

    def delete(self, key: str) -> None:
        """Remove a product; no error if it does not exist."""
        object_key = self._prefix + check_key(key)
        with s3_errors("product", key):
            self._s3.delete_object(Bucket=self.place.bucket, Key=object_key)

    def url(self, key: str) -> str:
        """Return a product's location as the URI of its object."""
        return self.place.uri(self._prefix + check_key(key))
