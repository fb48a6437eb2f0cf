"""Choose the one camera of a Redis database that obeys RubinTV and writes its status, because its keys name no camera."""

from rapid.job_queue.redis_operation import Command, RedisOperation, decode_pairs
from rapid.rubin.rubintv.admin_protocol import PREFIX

LISTENERS_KEY = f"{PREFIX}HEARD_BY_STATE"
"""Key of the hash with the last heartbeat [s] of each camera whose head listens.

Keys that end in ``_STATE`` are not treated as commands.
"""

LISTENER_TIMEOUT_S = 180
"""Time without a heartbeat after which a head no longer counts as listening."""

PAGE_CAMERA = "LSSTCam"
"""The camera for which RubinTV's admin page is made. Its commands must not reach another one while its head is down."""


def register_listener(camera: str) -> RedisOperation[None]:
    """Record that a camera's head listens."""
    seconds, _ = yield Command(("TIME",))
    yield Command(("HSET", LISTENERS_KEY, camera, int(seconds)))
    yield Command(("EXPIRE", LISTENERS_KEY, LISTENER_TIMEOUT_S))


def unregister_listener(camera: str) -> RedisOperation[None]:
    """Record that a camera leaves RubinTV to the others."""
    yield Command(("HDEL", LISTENERS_KEY, camera))


def find_owner() -> RedisOperation[str | None]:
    """Return `PAGE_CAMERA` if it has listened, or else the first by name of those that listen; None without any."""
    seconds, _ = yield Command(("TIME",))
    heard = {
        name.decode(): int(at_s) for name, at_s in decode_pairs((yield Command(("HGETALL", LISTENERS_KEY)))).items()
    }
    if PAGE_CAMERA in heard:
        return PAGE_CAMERA
    return min((name for name, at_s in heard.items() if int(seconds) - at_s < LISTENER_TIMEOUT_S), default=None)
