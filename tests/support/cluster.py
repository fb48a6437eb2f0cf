"""A Redis cluster of three nodes and one replica, for tests that kill a node or move a job queue."""

from contextlib import ExitStack
from pathlib import Path

import redis

from rapid.job_queue.valkey import free_port
from tests.support.failover import run_server
from tests.support.waiting import wait_until

SLOTS = 16384


class Cluster:
    """Three nodes with a third of the slots each, and a replica of the node with a camera's job queue.

    Attributes
    ----------
    place
        The index of the node with the job queue.
    """

    def __init__(self, folder: Path, stack: ExitStack, *, camera: str = "LSSTCam"):
        self.ports = [free_port() for _ in range(4)]
        settings = ("--save", "", "--cluster-enabled", "yes", "--cluster-node-timeout", 1000)
        buses = {port: free_port() for port in self.ports}
        self._processes = [
            stack.enter_context(run_server(folder / f"node{port}", "--port", port, "--cluster-port", bus, *settings))
            for port, bus in buses.items()
        ]
        self.nodes = [redis.Redis(port=port, protocol=2, decode_responses=True) for port in self.ports]
        for node in self.nodes:
            stack.callback(node.close)
        for index, node in enumerate(self.nodes[:3]):
            begin, end = -(-index * SLOTS // 3), -(-(index + 1) * SLOTS // 3) - 1
            node.execute_command("CLUSTER", "ADDSLOTSRANGE", begin, end)
            node.execute_command("CLUSTER", "SET-CONFIG-EPOCH", index + 1)
        for port in self.ports[1:]:
            self.nodes[0].execute_command("CLUSTER", "MEET", "127.0.0.1", port, buses[port])
        wait_until(lambda: all(self._is_joined(node) for node in self.nodes))
        self.place = self.owner(f"rapid:{{{camera}}}:workers")
        owner = self.nodes[self.place]
        self.nodes[3].execute_command("CLUSTER", "REPLICATE", owner.execute_command("CLUSTER", "MYID"))
        wait_until(lambda: self.nodes[3].info("replication").get("master_link_status") == "up")

    @staticmethod
    def _is_joined(node: redis.Redis) -> bool:
        told = node.execute_command("CLUSTER", "INFO")
        return "cluster_known_nodes:4" in told and "cluster_state:ok" in told

    def url(self, *indices: int) -> str:
        """Return a URL that names the nodes with these indices."""
        return f"redis://{','.join(f'127.0.0.1:{self.ports[index]}' for index in indices)}/0"

    def owner(self, key: str) -> int:
        """Return the index of the node that originally had a key."""
        return self.nodes[0].execute_command("CLUSTER", "KEYSLOT", key) * 3 // SLOTS

    def kill(self, index: int) -> None:
        self._processes[index].kill()
