"""Whatever has happened to the stores, the cleanup deletes only our own expired files, and records each one.

Random histories are played on real stores. A model keeps the truth that no installation has: who wrote each file last.
"""

import contextlib
import os
import random
import shutil
import threading
from collections import Counter
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta

import numpy as np
import pytest

from rapid.definitions.camera.store import load_camera
from rapid.stores.calibs.store import CalibStore
from rapid.stores.products.directory import DirectoryStore
from rapid.stores.products.naming import detector_key, summary_key
from rapid.stores.products.store import open_products
from rapid.stores.results.migrations import METADATA
from rapid.stores.results.store import ResultsStore, open_results
from rapid.stores.retention.cleanup import Cleanup
from rapid.stores.retention.history import DeletionHistory
from rapid.stores.retention.ledger import RecordingStore
from rapid.stores.retention.models import FileCategory, RetentionPolicy
from tests.support.records import make_result, make_summary

CAMERA = load_camera("LSSTCam")
N_STEPS = 50
CATEGORIES = {
    "R22_S11.binned.fits": FileCategory.PICTURES,
    "mosaic.v1.jpg": FileCategory.PICTURES,
    "mosaic.v2.jpg": FileCategory.PICTURES,
    "R22_S11.stars.json": FileCategory.STAR_LISTS,
}
USER_NAMES = [*CATEGORIES, "my_figure.png", "notes.v2.txt", "R22_S11.mine.png", "mosaic.v9.jpg"]
TABLES = [
    table
    for table in METADATA.sorted_tables
    if table.name.startswith(("calib", "result_", "detector_result", "exposure_summary", "written_file"))
]


class Killed(BaseException):
    """The end of a process, which no handler of errors sees."""


class Watched:
    """A products store that remembers what was last written under each key, so that the model need not download it."""

    def __init__(self, store):
        self._store, self.contents = store, {}

    def __getattr__(self, name):
        return getattr(self._store, name)

    def put(self, key, data, **options):
        self._store.put(key, data, **options)
        self.contents[key] = data


class Mortal:
    """A products store whose process is killed just before or just after one of its changes."""

    def __init__(self, store, n_steps):
        self._store, self._n_steps, self._lock = store, n_steps, threading.Lock()

    def __getattr__(self, name):
        def change(*arguments, **options):
            with self._lock:
                self._step()
                outcome = getattr(self._store, name)(*arguments, **options)
                self._step()
            return outcome

        return change if name in {"put", "delete_file"} else getattr(self._store, name)

    def _step(self):
        self._n_steps -= 1
        if self._n_steps < 0:
            raise Killed


@dataclass
class Installation:
    """A database, with the model's view of it: what it has written, and which folders it has a full record of."""

    name: str
    results: ResultsStore
    contents: set[tuple[str, bytes]] = field(default_factory=set)
    complete_folders: set[str] = field(default_factory=set)
    backup: tuple[dict, set[str]] | None = None

    def dump(self):
        with self.results.engine.connect() as connection:
            rows = {table: [row._asdict() for row in connection.execute(table.select())] for table in TABLES}
        return rows, set(self.complete_folders)

    def load(self, rows, complete_folders):
        with self.results.engine.begin() as connection:
            for table in TABLES:
                connection.execute(table.delete())
                if rows[table]:
                    connection.execute(table.insert(), rows[table])
        self.complete_folders = set(complete_folders)


class World:
    """Three installations that share their products and calibs. The third starts as a copy of the first."""

    def __init__(self, seed, results, products, folder):
        self.random, self.products, self.folder = random.Random(seed), Watched(products), folder
        self.start = datetime.now(UTC)
        self.first, self.second, self.copy = self.installations = (
            Installation("first", results),
            Installation("second", open_results(str(folder / "second.sqlite"))),
            Installation("copy", open_results(str(folder / "copy.sqlite"))),
        )
        self.weights = (4, 3, 2) if seed % 2 else (1, 0, 0)  # Calibs expire only where there is no other installation.
        self.calibs = DirectoryStore(folder / "calibs")
        self.last_gatherer, self.n_writes, self.used_calibs = {}, Counter(), {}
        self.n_deleted = Counter()

    def choose_installation(self):
        return self.random.choices(self.installations, weights=self.weights)[0]

    def choose_mortal_store(self):
        return Mortal(self.products, self.random.randrange(10) if self.random.random() < 0.25 else 10**9)

    def process(self):
        """Write an exposure in the order of the roles. Two installations often write the very same bytes."""
        who, version = self.choose_installation(), self.random.choice((1, 1, 1, 2))
        day_obs = CAMERA.day_obs_at(self.start - timedelta(days=self.random.choice((0, 400, 400, 400))))
        fields = {"day_obs": day_obs, "run": self.random.choice(("prompt", "prompt", "campaign"))}
        seq_num = self.random.randint(1, 2 if self.weights[1] else 4)  # Few exposures, so that installations collide.
        gathered_at = self.start + timedelta(seconds=self.n_writes.total())
        result, summary = (
            make_result(seq_num, **fields),
            make_summary(seq_num, version, gathered_at=gathered_at, **fields),
        )
        calib = self.random.choice([None, *(record for record in self.list_calibs(who) if not record.retired_at)])
        result.provenance.calibs.update({"bias": calib.calib_id} if calib else {})
        folder, store = summary_key(summary).rpartition("/")[0], self.choose_mortal_store()
        self.n_writes[folder] += 1
        recording, data = (
            RecordingStore(store, who.results.engine),
            self.random.choice((b"same", b"same", who.name.encode())),
        )

        def put(record, kind, key):
            record.products[kind] = key
            who.contents.add((key, data))
            recording.put(key, data)

        with contextlib.suppress(Killed):
            for kind, extension in (("binned", "fits"), ("stars", "json"), ("calibrated", "fits")):
                put(result, kind, detector_key(result, kind=kind, extension=extension))
            who.results.put_result(result)
            self.used_calibs.pop(folder, None)
            put(summary, "mosaic", summary_key(summary, kind="mosaic", extension="jpg"))
            who.results.put_summary(summary)
            self.products.put(summary_key(summary), summary.model_dump_json().encode())
            self.last_gatherer[folder] = who
            who.complete_folders.add(folder)
            self.used_calibs[folder] = calib.path if calib else None

    def list_calibs(self, who):
        return who.results.calibs("LSSTCam")

    def certify(self):
        who, number = self.choose_installation(), self.random.randrange(10**6)
        begin = datetime(2020, 1, 1) + timedelta(seconds=number)  # noqa: DTZ001 - TAI
        image = np.full((4, 4), number, np.float32)
        record = CalibStore(self.calibs.root, who.results).certify(
            kind="bias", camera="LSSTCam", detector=94, image=image, valid_from=begin
        )
        who.contents.add((record.path, self.calibs.get(record.path)))

    def save_own_file(self):
        """Put a user's file beside ours or in the place of one, with a size that one of ours may have."""
        if calibs := list(self.calibs.list()) if self.random.random() < 0.2 else []:
            self.calibs.put(self.random.choice(calibs), b"mine")
        elif self.n_writes:
            folder = self.random.choice(sorted(self.n_writes))
            self.n_writes[folder] += 1
            self.products.put(f"{folder}/{self.random.choice(USER_NAMES)}", b"mine")

    def back_up(self):
        self.first.backup = self.first.dump()

    def restore(self):
        if self.first.backup:
            self.first.load(*self.first.backup)

    def copy_database(self):
        self.copy.load(self.first.dump()[0], set())

    def read_all(self):
        keys = [key for key in self.products.list() if "/deletions/" not in key]
        return {
            key: store for store, keys in ((self.products, keys), (self.calibs, self.calibs.list())) for key in keys
        }

    def clean_up(self):
        who, store = self.choose_installation(), self.choose_mortal_store()
        offset_days = self.random.choice((-3650, 0, 2, 2, 40, 40, 3650))  # The clock jumps in both directions.
        now = datetime.now(UTC) + timedelta(days=offset_days)
        days = {category: self.random.choice((0, 30)) for category in FileCategory if self.random.random() < 0.7}
        policy = RetentionPolicy({category: days[category] for category in days if category.needs_retention_period})
        cleanup, before = Cleanup(CAMERA, who.results, store, self.calibs.root, policy), self.read_all()
        contents = self.products.contents | {key: self.calibs.get(key) for key in self.calibs.list()}
        is_finished = False
        with contextlib.suppress(Killed):
            for survey in cleanup.survey_all(now):
                assert not survey.errors
                for batch in survey.batches:
                    assert not cleanup.delete(batch, now).errors
            is_finished = True
        after = self.read_all()
        deleted = before.keys() - after.keys()
        records = DeletionHistory(self.products, "LSSTCam").read() if deleted else ()
        recorded = {key for record in records for key in record.files}
        for key in deleted:
            assert (key, contents.get(key)) in who.contents, f"{who.name} did not write {key}"
            assert key in recorded
            if before[key] is self.calibs:
                assert offset_days > policy.days[FileCategory.SUPERSEDED_CALIBS] - 1
                assert key not in self.used_calibs.values()
            else:
                assert self.has_expired(key, policy, now, offset_days)
                assert self.last_gatherer.get(key.rpartition("/")[0], who) is who
            self.n_deleted["calibs" if before[key] is self.calibs else "products"] += 1
        for key in after if is_finished else ():
            folder = key.rpartition("/")[0]
            is_certain = folder in who.complete_folders and self.n_writes[folder] == 1
            assert not (is_certain and self.has_expired(key, policy, now, offset_days)), f"{key} was not deleted"

    @staticmethod
    def has_expired(key, policy, now, offset_days):
        _, night, _, run, _, name = key.split("/")
        days = policy.days.get(CATEGORIES.get(name))
        if days is None or offset_days < (1 if run == "prompt" else max(days, 1)):
            return False
        return int(night) < CAMERA.day_obs_at(now - timedelta(days=days))

    def play(self):
        steps = {
            self.process: 8, self.clean_up: 5, self.save_own_file: 2, self.certify: 2, self.back_up: 1,
            self.restore: 1, self.copy_database: 1,
        }  # fmt: skip
        try:
            for step in self.random.choices(list(steps), weights=list(steps.values()), k=N_STEPS):
                step()
        finally:
            self.second.results.close()
            self.copy.results.close()


@pytest.mark.parametrize("kind", ["directory", "bucket"])
def test_no_history_makes_the_cleanup_delete_what_is_not_ours_or_not_expired(kind, results, tmp_path, request):
    n_histories = int(os.environ.get("TEST_RETENTION_HISTORIES", "4" if kind == "directory" else "1"))
    first_seed = 1 + 1000 * (kind == "bucket") + 2000 * (results.engine.dialect.name == "postgresql")
    empty, n_deleted = Installation("empty", results).dump(), Counter()
    for seed in range(first_seed, first_seed + n_histories):
        folder = tmp_path / str(seed)
        url = str(folder / "products")
        if kind == "bucket":
            url = request.getfixturevalue("s3_server").make_bucket(f"history-{os.urandom(6).hex()}")
        world = World(seed, results, open_products(url), folder)
        world.first.load(*empty)
        world.play()
        n_deleted += world.n_deleted
        shutil.rmtree(folder)
    print(n_deleted)
    assert n_deleted["products"], "the histories must reach deletions"
