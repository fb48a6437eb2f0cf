"""A fake node that reports each pod as running and ready, so that the real controllers can proceed."""

import threading
from collections.abc import Callable, Collection
from functools import partial
from http import HTTPStatus

from kubernetes import client, watch

from tests.cluster.control_plane import ControlPlane

READY = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
REPLACED = {404, 409, 422}
"""How the server refuses the status of a pod that is gone, or whose name another has now."""


def broken(container: client.V1Container) -> dict[str, object]:
    """Return the status of a pod whose image cannot be pulled."""
    status = {"name": container.name, "image": container.image, "imageID": "", "ready": False, "restartCount": 0}
    return {
        "phase": "Pending",
        "containerStatuses": [status | {"state": {"waiting": {"reason": "ImagePullBackOff"}}}],
    }


class HollowNode:
    """Watches the pods of the namespace ``rapid``, as a context.

    Parameters
    ----------
    broken
        Images whose pods never get ready.

    Attributes
    ----------
    images
        The image of each pod, by its name, after each change.
    start_s, stop_s
        Time that a pod takes to get ready, and to end. Only a pod that names a node waits for its end.
    """

    def __init__(self, plane: ControlPlane, *, broken: Collection[str] = ()) -> None:
        self.images: list[dict[str, str]] = [{}]
        self._broken = broken
        self.start_s = self.stop_s = 0.0
        self._added_ids: set[str] = set()
        self._timers: list[threading.Timer] = []
        self._core = client.CoreV1Api(plane.client())
        self._stop = threading.Event()

    def __enter__(self) -> "HollowNode":
        self._thread = threading.Thread(target=self._watch_pods, args=(self._list_pods(),), name="hollow node")
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stop.set()
        self._thread.join()
        for timer in self._timers:
            timer.cancel()
            timer.join()

    def _list_pods(self) -> str:
        """Handle the present pods; return the version from which to watch."""
        # A watch without a version starts with the pods in any order; continuing from the last would repeat old events.
        listed = self._core.list_namespaced_pod("rapid")
        for pod in listed.items:
            self._on_pod_event("MODIFIED" if pod.metadata.uid in self._added_ids else "ADDED", pod)
        return listed.metadata.resource_version

    def _watch_pods(self, version: str) -> None:
        while not self._stop.is_set():
            watching = watch.Watch()
            events = watching.stream(
                self._core.list_namespaced_pod, "rapid", resource_version=version, timeout_seconds=1
            )
            try:
                for event in events:
                    self._on_pod_event(event["type"], event["object"])
                version = watching.resource_version
            except client.ApiException as error:
                if error.status != HTTPStatus.GONE:
                    raise
                version = self._list_pods()  # with hundreds of pods, the watch can fall too far behind

    def _on_pod_event(self, kind: str, pod: client.V1Pod) -> None:
        images = dict(self.images[-1])
        images.pop(pod.metadata.name, None)
        if kind != "DELETED":
            images[pod.metadata.name] = pod.spec.containers[0].image
        if images != self.images[-1]:
            self.images.append(images)
        if kind == "ADDED":
            self._added_ids.add(pod.metadata.uid)
            [container] = pod.spec.containers
            status = broken(container) if container.image in self._broken else READY
            # With the uid, as a kubelet does it: the pod's successor has the same name, and may have another image.
            change = {"metadata": {"uid": pod.metadata.uid}, "status": status}
            self._send(
                self.start_s, partial(self._core.patch_namespaced_pod_status, pod.metadata.name, "rapid", change)
            )
        elif kind == "MODIFIED" and pod.metadata.deletion_grace_period_seconds:
            end = {"gracePeriodSeconds": 0, "preconditions": {"uid": pod.metadata.uid}}
            self._send(self.stop_s, partial(self._core.delete_namespaced_pod, pod.metadata.name, "rapid", body=end))

    def _send(self, delay_s: float, request: Callable[[], object]) -> None:
        if delay_s:
            self._timers.append(threading.Timer(delay_s, self._send, (0.0, request)))
            self._timers[-1].start()
            return
        try:
            request()
        except client.ApiException as error:
            if error.status not in REPLACED:
                raise
