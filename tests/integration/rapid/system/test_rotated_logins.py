"""A running process takes a new password or key from its file, and reads raws with the options of their bucket."""

import contextlib
import os
from pathlib import Path

import psycopg
import pytest
import redis

from rapid.definitions import bucket_options
from rapid.errors import ConfigurationError, StoreError
from rapid.job_queue.client import JobQueue
from rapid.stores.products.s3 import S3Location, client_for, parse_object_uri, parse_store_url
from rapid.stores.results.engine import limit_postgresql_waits
from rapid.stores.results.store import open_results
from rapid.system.settings import RoleSettings
from tests.support.postgres import serve_postgres
from tests.support.valkey import serve_valkey


@pytest.mark.parametrize("form", ["redis://head:first-word@{}", "redis://{}?username=head&password=first-word"])
def test_a_new_password_of_redis(tmp_path, monkeypatch, form):
    monkeypatch.setenv("RAPID_REDIS_URL_FILE", str(file := tmp_path / "url"))
    with serve_valkey(tmp_path / "valkey") as server, redis.Redis.from_url(server.url) as admin:
        admin.execute_command("ACL", "SETUSER", "head", "on", ">first-word", "~*", "&*", "+@all")
        file.write_text(url := form.format(server.url.removeprefix("redis://")))
        with contextlib.closing(JobQueue(url, "LATISS")) as job_queue:
            job_queue.ping()
            admin.execute_command("ACL", "SETUSER", "head", "resetpass", ">second-word")
            admin.client_kill_filter(user="head")
            with pytest.raises(StoreError, match="password"):
                job_queue.ping()

            file.write_text(url.replace("first", "second") + "\n")
            job_queue.ping()


def test_a_new_password_of_postgresql(tmp_path, monkeypatch):
    limit_postgresql_waits()  # as in a worker
    monkeypatch.setenv("RAPID_RESULTS_URL_FILE", str(file := tmp_path / "url"))
    with serve_postgres() as server, psycopg.connect(server, autocommit=True) as admin:
        admin.execute("ALTER ROLE rapid PASSWORD 'first-word'")
        Path(server.partition("host=")[2], "d/pg_hba.conf").write_text("local all all scram-sha-256\n")
        admin.execute("SELECT pg_reload_conf()")
        file.write_text(url := server.replace("rapid@", "rapid:first-word@"))
        with contextlib.closing(open_results(url)) as results:
            admin.execute("ALTER ROLE rapid PASSWORD 'second-word'")
            results.engine.dispose()
            with pytest.raises(StoreError, match="password"):
                results.ping()

            file.write_text(url.replace("first", "second"))
            results.ping()


def test_a_new_key_of_a_bucket(tmp_path, monkeypatch):
    monkeypatch.setenv("AWS_SHARED_CREDENTIALS_FILE", str(file := tmp_path / "credentials"))
    location = S3Location("raws", endpoint_url="http://127.0.0.1:1", profile="summit")  # It is never called.
    for n, key in enumerate(("FIRSTKEY", "SECONDKEY")):
        file.write_text(f"[summit]\naws_access_key_id={key}\naws_secret_access_key=secret\n")
        os.utime(file, (n, n))
        assert key in client_for(location).generate_presigned_url("list_objects_v2", {"Bucket": "raws"})


def test_a_raw_gets_the_options_of_its_bucket(monkeypatch):
    monkeypatch.setenv(bucket_options.VARIABLE, "[]")
    RoleSettings(raws="s3://raws/LATISS?endpoint_url=http://gateway:80&profile=summit&region=chile&proxy=http://web")
    assert parse_object_uri("s3+http://gateway:80/raws/LATISS/a.fits") == S3Location(
        "raws", "LATISS/a.fits", "http://gateway:80", "chile", "summit", "http://web"
    )
    assert parse_object_uri("s3+http://gateway:80/products/a.fits").profile is None


def test_a_bucket_with_a_tenant_is_refused():
    with pytest.raises(ConfigurationError, match="tenant"):
        parse_store_url("s3://rubin:raws/LATISS")
