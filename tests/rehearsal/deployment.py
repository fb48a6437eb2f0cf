"""What the two ways of running the chart have in common."""

import json
import re
from abc import ABC, abstractmethod
from contextlib import AbstractContextManager
from pathlib import Path
from typing import Any

import redis

from tests.cluster.chart import CHART, make_secrets, read_script_url, render_chart
from tests.rehearsal.observatory import CAMERA, Observatory
from tests.support.waiting import wait_until

WAIT_S = 900.0
"""Timeout for any wait [s]. It is long enough for a busy machine."""


class Deployment(ABC):
    """The chart with the summit's values, installed beside an observatory."""

    def __init__(self, observatory: Observatory, folder: Path, *own_values: dict) -> None:
        self.observatory, self.folder = observatory, folder
        self._value_files = [CHART / "values-summit.yaml", Path(__file__).with_name("values.yaml")]
        for number, values in enumerate((observatory.values, *own_values)):
            self._value_files.append(folder / f"values-{number}.json")
            self._value_files[-1].write_text(json.dumps(values))

    def install(self, *changes: str) -> None:
        """Install or upgrade the chart with some values changed, as in ``shadow=true``, and wait for its pods."""
        arguments = [*(f"--values={file}" for file in self._value_files), *(f"--set={change}" for change in changes)]
        self.objects = render_chart(*arguments)
        self.secrets = make_secrets(self.objects, self.observatory.vault)
        settings = json.dumps([self.find("ConfigMap", "rapid-settings"), self.secrets])
        assert not re.findall(r"[\w.-]*(?:lsst\.org|lsst\.codes|\.sasquatch|\.consdb)", settings), (
            "the summit's addresses"
        )
        self._apply(arguments)

    def find(self, kind: str, name: str) -> dict[str, Any] | None:
        """Return an object of our namespace."""
        ours = (item for item in self.objects if "namespace" not in item["metadata"])
        return next((item for item in ours if (item["kind"], item["metadata"]["name"]) == (kind, name)), None)

    def redis_url(self, role: str) -> str:
        """Return the URL with which a role logs in to Valkey, for use outside the pods."""
        return self.secrets["rapid-redis"][role].replace(
            "rapid-valkey:6379", "{}:{}".format(*self.address("rapid-valkey"))
        )

    def script_url(self) -> str:
        """Return the manual's URL for observing scripts, for use outside the pods."""
        return read_script_url().replace("rapid-valkey.rapid:6379", "{}:{}".format(*self.address("rapid-valkey")))

    def find_leaders(self) -> dict[str, str]:
        """Return the pods of the active head and the active publisher, by role."""
        prefix = f"rapid:{{{CAMERA}}}:"
        with redis.Redis.from_url(self.redis_url("head"), decode_responses=True) as client:

            def read_holders() -> dict[str, str]:
                holders = {"head": client.hget(f"{prefix}leader", "id"), "publish": client.get(f"{prefix}publish_lead")}
                return holders if all(holders.values()) else {}

            holders = wait_until(read_holders, "the leaders", timeout_s=WAIT_S)
        return {role: holder.partition("/")[0] for role, holder in holders.items()}

    @abstractmethod
    def _apply(self, arguments: list[str]) -> None:
        """Run the pods of `objects`, which Helm has made from these arguments."""

    @abstractmethod
    def address(self, service: str) -> tuple[str, int]:
        """Return the host and the port of one of the chart's Services."""

    @abstractmethod
    def without(self, *roles: str) -> AbstractContextManager[None]:
        """Return a context in which no pod of these roles or groups of workers runs."""

    @abstractmethod
    def crowd_the_nodes(self) -> None:
        """Fill all nodes with pods of default priority, and ask for one more of ours."""

    @abstractmethod
    def read_phases(self) -> dict[str, str]:
        """Return the phase of each pod, and check that none has been preempted."""

    @abstractmethod
    def prepare_loss(self, *, with_valkey: bool) -> None:
        """Choose what will be lost: the active head and publisher, a gather, a science worker and a wavefront worker."""

    @abstractmethod
    def losing(self) -> AbstractContextManager[None]:
        """Return a context that begins with the prepared loss. After it, all pods run again."""
