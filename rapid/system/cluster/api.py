"""A client for the Kubernetes API calls of `rapid cluster`, with timeouts and retries. It waits by watching for events."""

import contextlib
import json
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any, TypeVar

import structlog
from kubernetes import client, config, watch
from kubernetes.client.exceptions import ApiException
from urllib3.exceptions import HTTPError

from rapid.base.runtime.backoff import backoff_delay
from rapid.base.runtime.numbers import clamp
from rapid.errors import ConfigurationError, NotFoundError, RapidError, RefusedError, Retry, StoreError
from rapid.system.cluster.converters import read_pod, read_workload
from rapid.system.cluster.models import Pod, Workload, WorkloadKind

log = structlog.get_logger()

ALL_PODS_SELECTOR = "app.kubernetes.io/part-of=rapid"
STATEFUL_PODS_SELECTOR = "app.kubernetes.io/component in (valkey, worker)"
"""Label selector for the pods of StatefulSets. Kubernetes replaces such a pod only after it has terminated."""

REQUEST_TIMEOUT_S = 10.0
MAX_ATTEMPTS = 5
FIELD_MANAGER = "rapid"
"""Field manager of the fields that we set. `kubectl apply --server-side` reports it in a conflict."""

INITIAL_BACKOFF_S = 0.5
MAX_BACKOFF_S = 15.0
CONFLICT, GONE, TOO_MANY_REQUESTS = 409, 410, 429
POD_NAMESPACE_FILE = Path("/var/run/secrets/kubernetes.io/serviceaccount/namespace")

PORT_HINT = "; the chart's `apiPorts` must have the port that `kubectl get endpoints kubernetes -n default` shows"

HINTS_BY_HTTP_STATUS = {
    401: "; the token of the kubeconfig is not accepted: log in again",
    403: "; the roles rapid-observer and rapid-operator (k8s/components/operator) have the necessary permissions",
}

T = TypeVar("T")


class EvictionBlockedError(RefusedError):
    """A pod disruption budget does not allow an eviction at present."""

    code = "disruption_budget"
    retry = Retry.LATER


class PodReplacedError(RefusedError):
    """The name of a pod now belongs to its successor."""


class Cluster:
    """The pods of the roles in one namespace.

    Parameters
    ----------
    api
        A configured client; see `connect`.
    request_s
        Timeout of one request [s].
    attempts
        Maximum number of attempts if the server does not respond, is busy or reports a conflict.
    """

    def __init__(
        self,
        namespace: str,
        api: client.ApiClient,
        *,
        request_s: float = REQUEST_TIMEOUT_S,
        attempts: int = MAX_ATTEMPTS,
    ) -> None:
        self.namespace = namespace
        self._apps = client.AppsV1Api(api)
        self._core = client.CoreV1Api(api)
        self._request_timeout_s = request_s
        self._max_attempts = attempts
        self._sleeper = threading.Event()

    # Queries

    def groups(self) -> list[Workload]:
        """Return the workloads (Deployments and StatefulSets) of Rapid Analysis, sorted by name.

        Raises
        ------
        StoreError
            Raised if the API does not respond.
        RefusedError
            Raised if the request is not authorized.
        """
        lists = {
            WorkloadKind.DEPLOYMENT: self._apps.list_namespaced_deployment,
            WorkloadKind.STATEFUL_SET: self._apps.list_namespaced_stateful_set,
        }
        groups = [
            read_workload(item, kind)
            for kind, list_items in lists.items()
            for item in self._call(list_items, label_selector=ALL_PODS_SELECTOR).items
        ]
        return sorted(groups, key=lambda group: group.name)

    def group(self, name: str) -> Workload:
        """Return one StatefulSet.

        Raises
        ------
        NotFoundError
            Raised if there is no StatefulSet with this name.
        """
        return read_workload(self._call(self._apps.read_namespaced_stateful_set, name), WorkloadKind.STATEFUL_SET)

    def size(self, name: str) -> int:
        """Return the desired number of pods of a StatefulSet. It needs only permission for the scale subresource."""
        spec = self._call(self._apps.read_namespaced_stateful_set_scale, name).spec
        return int((spec.replicas if spec else 0) or 0)

    def pods(self) -> list[Pod]:
        """Return the pods of Rapid Analysis, sorted by name with ordinals in numerical order."""
        return self._list_pods()[0]

    def list_stateful_pods(self) -> list[Pod]:
        """Return the pods that belong to StatefulSets: the workers and Valkey."""
        return [pod for pod in self._list_pods(STATEFUL_PODS_SELECTOR)[0] if pod.group.startswith("rapid-")]

    def wait_for(self, condition: Callable[[list[Pod], list[Workload]], bool], *, timeout_s: float, what: str) -> None:
        """Wait until a condition on the pods and workloads is true. It is checked after each event from the API.

        Raises
        ------
        StoreError
            Raised after the timeout. The message starts with ``what``.
        """
        deadline = time.monotonic() + timeout_s
        while True:
            pods, version = self._list_pods()
            if condition(pods, self.groups()):
                return
            remaining = deadline - time.monotonic()
            if remaining <= 0:
                raise StoreError(f"{what}: not within {timeout_s:.0f} s")
            self._wait_for_change(version, remaining)

    def _list_pods(self, selector: str = ALL_PODS_SELECTOR) -> tuple[list[Pod], str]:
        pod_list = self._call(self._core.list_namespaced_pod, label_selector=selector)
        pods = sorted((read_pod(item) for item in pod_list.items), key=lambda pod: (len(pod.name), pod.name))
        return pods, str((pod_list.metadata.resource_version if pod_list.metadata else "") or "")

    def _wait_for_change(self, version: str, timeout_s: float) -> None:
        """Return when a pod has changed since a resource version, or when the watch ends."""
        # A workload's status changes shortly after its pods do, without a pod event, so limit the wait.
        timeout_s = min(timeout_s, self._request_timeout_s)
        watcher = watch.Watch()
        try:
            for _event in watcher.stream(
                self._core.list_namespaced_pod,
                self.namespace,
                label_selector=ALL_PODS_SELECTOR,
                resource_version=version,
                timeout_seconds=max(round(timeout_s), 1),
                _request_timeout=(self._request_timeout_s, timeout_s + self._request_timeout_s),
            ):
                watcher.stop()
        except ApiException as error:
            if error.status != GONE:
                log.warning("the watch on the Kubernetes pods has ended", status=error.status)
                self._sleeper.wait(min(INITIAL_BACKOFF_S, timeout_s))
        except (HTTPError, OSError, json.JSONDecodeError) as error:
            log.warning("the watch on the Kubernetes pods has ended", error=str(error))
            self._sleeper.wait(min(INITIAL_BACKOFF_S, timeout_s))

    # Changes

    def scale(self, name: str, replicas: int) -> None:
        """Set the number of pods of a StatefulSet."""
        body = {"spec": {"replicas": replicas}}
        self._call(self._apps.patch_namespaced_stateful_set_scale, name, body=body, field_manager=FIELD_MANAGER)

    def set_version(
        self, name: str, *, image: str | None = None, restarted_at: str | None = None, partition: int | None = None
    ) -> None:
        """Set the image of a StatefulSet, or restart it with the same image, for the ordinals ``partition`` and above.

        A new ``restarted_at`` timestamp in the pod template causes the restart. A single patch sets both template and
        partition, so that no pod is replaced under the old partition.
        """
        spec: dict[str, Any] = {}
        if partition is not None:
            spec["updateStrategy"] = {"type": "RollingUpdate", "rollingUpdate": {"partition": partition}}
        template: dict[str, Any] = {}
        if image is not None:
            # Each image has its own compiled Numba kernels, so the init container needs the same image.
            template["spec"] = {
                "containers": [{"name": "rapid", "image": image}],
                "initContainers": [{"name": "kernels", "image": image}],
            }
        if restarted_at is not None:
            template["metadata"] = {"annotations": {"rapid/restarted-at": restarted_at}}
        if template:
            spec["template"] = template
        self._call(self._apps.patch_namespaced_stateful_set, name, body={"spec": spec}, field_manager=FIELD_MANAGER)

    def set_image(self, group: Workload, image: str) -> None:
        """Give all pods of a workload an image, in each container that has the workload's present one."""
        if group.kind is WorkloadKind.STATEFUL_SET:
            self.set_version(group.name, image=image, partition=0)
            return
        (found,) = self._call(self._apps.list_namespaced_deployment, field_selector=f"metadata.name={group.name}").items
        pod, present = found.spec.template.spec, read_workload(found, group.kind).image
        containers = {
            key: [{"name": container.name, "image": image} for container in listed if container.image == present]
            for key, listed in (("containers", pod.containers), ("initContainers", pod.init_containers))
            if listed
        }
        body = {"spec": {"template": {"spec": containers}}}
        self._call(self._apps.patch_namespaced_deployment, group.name, body=body, field_manager=FIELD_MANAGER)

    def evict(self, pod: Pod) -> None:
        """Evict a pod if its disruption budget allows it; the pod finishes its job first.

        Raises
        ------
        EvictionBlockedError
            Raised, without another attempt, if the budget does not allow it now.
        PodReplacedError
            Raised, without another attempt, if the name now belongs to another pod.
        RefusedError
            Raised if the eviction is not authorized.
        """
        body = client.V1Eviction(
            metadata=client.V1ObjectMeta(name=pod.name, namespace=self.namespace),
            delete_options=client.V1DeleteOptions(
                preconditions=client.V1Preconditions(uid=pod.uid) if pod.uid else None
            ),
        )
        with contextlib.suppress(NotFoundError):  # it has already ended
            self._call(self._core.create_namespaced_pod_eviction, pod.name, body=body, is_eviction=True)

    def remove(self, pod: Pod) -> None:
        """Remove a pod whose node is lost, so that a StatefulSet may start it elsewhere."""
        body = client.V1DeleteOptions(grace_period_seconds=0, preconditions=client.V1Preconditions(uid=pod.uid))
        with contextlib.suppress(NotFoundError):  # it has already ended
            self._call(self._core.delete_namespaced_pod, pod.name, body=body)

    def delete_pods(self, selector: str) -> None:
        """Stop those of our pods that match a label selector, whatever their disruption budgets say."""
        self._call(self._core.delete_collection_namespaced_pod, label_selector=f"{ALL_PODS_SELECTOR},{selector}")

    def delete_replica_sets(self, selector: str) -> None:
        """Delete the former versions of our Deployments that match a label selector, so that they make no more pods."""
        self._call(
            self._apps.delete_collection_namespaced_replica_set, label_selector=f"{ALL_PODS_SELECTOR},{selector}"
        )

    def delete_deployments(self, selector: str) -> None:
        """Delete those of our Deployments that match a label selector, with their pods."""
        self._call(self._apps.delete_collection_namespaced_deployment, label_selector=f"{ALL_PODS_SELECTOR},{selector}")

    # Requests

    def _call(self, send: Callable[..., T], *names: str, is_eviction: bool = False, **options: Any) -> T:
        for attempt in range(1, self._max_attempts + 1):
            delay_s = backoff_delay(attempt, INITIAL_BACKOFF_S, MAX_BACKOFF_S)
            is_last = attempt == self._max_attempts
            try:
                return send(*names, self.namespace, _request_timeout=(self._request_timeout_s,) * 2, **options)
            except ApiException as error:
                status = int(error.status or 0)
                if is_eviction and status == TOO_MANY_REQUESTS:
                    raise EvictionBlockedError(_read_error_message(error)) from error
                if is_eviction and status == CONFLICT and "UID" in _read_error_message(error):
                    raise PodReplacedError(_read_error_message(error)) from error
                if is_last or not (status in {CONFLICT, TOO_MANY_REQUESTS} or status >= 500):
                    raise _translate_error(error, self.namespace) from error
                retry_after_s = _read_retry_after(error)
                delay_s = delay_s if retry_after_s is None else retry_after_s
            except (HTTPError, OSError) as error:
                if is_last:
                    host = self._core.api_client.configuration.host
                    raise StoreError(
                        f"the Kubernetes API at {host} does not respond: {_describe_connection_error(error)}{PORT_HINT * POD_NAMESPACE_FILE.exists()}"
                    ) from error
            log.info("retrying a request to the Kubernetes API", attempt=attempt, delay_s=round(delay_s, 2))
            self._sleeper.wait(delay_s)
        raise StoreError("no request to the Kubernetes API was made")  # attempts < 1


def connect(context: str = "") -> client.ApiClient:
    """Return a client for the cluster in which this process runs, or else for the one in the kubeconfig.

    Raises
    ------
    ConfigurationError
        Raised if there is neither.
    """
    configuration = client.Configuration()
    try:
        if context:
            raise config.ConfigException("a context was given")
        config.load_incluster_config(client_configuration=configuration)
    except config.ConfigException:
        try:
            config.load_kube_config(context=context or None, client_configuration=configuration)
        except (config.ConfigException, OSError) as error:
            raise ConfigurationError("kubeconfig", f"there is no Kubernetes cluster: {error}") from error
    # Turn off urllib3's retries: `Cluster._call` retries, and decides by the status of each failure.
    configuration.retries = False
    return client.ApiClient(configuration)


def find_namespace(context: str = "") -> str:
    """Return the namespace of this process's pod, otherwise of the kubeconfig's context, otherwise ``rapid``."""
    with contextlib.suppress(OSError):
        return POD_NAMESPACE_FILE.read_text(encoding="utf-8").strip()
    with contextlib.suppress(config.ConfigException, OSError):
        contexts, active = config.list_kube_config_contexts()
        selected = next((candidate for candidate in contexts if candidate["name"] == context), active)
        return str(selected["context"].get("namespace") or "rapid")
    return "rapid"


def _translate_error(error: ApiException, namespace: str) -> RapidError:
    status, message = int(error.status or 0), _read_error_message(error)
    if status == 404:
        return NotFoundError(*_parse_missing_object(error), owner=f"namespace {namespace}")
    if status >= 500:
        return StoreError(f"the Kubernetes API failed ({status}): {message}")
    return RefusedError(
        f"the Kubernetes API refused the request ({status}): {message}{HINTS_BY_HTTP_STATUS.get(status, '')}"
    )


def _read_retry_after(error: ApiException) -> float | None:
    text = (error.headers or {}).get("Retry-After", "")
    try:
        return clamp(float(text), 0.0, MAX_BACKOFF_S)
    except (TypeError, ValueError):
        return None


def _describe_connection_error(error: BaseException) -> str:
    """Return the cause of a connection error, without the address and path that urllib3 adds."""
    return f"{type(error).__name__} {str(error).rpartition(': ')[2]}"[:200]


def _parse_missing_object(error: ApiException) -> tuple[str, str]:
    """Return the kind and name of the object that a 404 response is about."""
    with contextlib.suppress(ValueError, TypeError, AttributeError, KeyError):
        details = json.loads(error.body or "")["details"]
        return str(details["kind"]), str(details["name"])
    return "object", _read_error_message(error)


def _read_error_message(error: ApiException) -> str:
    with contextlib.suppress(ValueError, TypeError, AttributeError):
        return str(json.loads(error.body or "").get("message") or error.reason)[:300]
    return str(error.reason)[:300]
