"""Read the values that scripts have pushed and no head has turned into requests yet, without removing them."""

from collections.abc import Mapping

from rapid.board.dispatch.redis_operation import Command, RedisOperation

MAX_UNREAD = 20
"""Number of values that are read of each list and of the inbox, newest first. Nobody waits for older ones."""


def read_unread(prefix: str, keys_by_kind: Mapping[str, str]) -> RedisOperation[list[tuple[str, bytes]]]:
    """Return the kind and the value of each recent push that is still in one of these lists, or in the inbox."""
    unread: list[tuple[str, bytes]] = []
    for kind, key in keys_by_kind.items():
        values = yield Command(("LRANGE", key, 0, MAX_UNREAD - 1))
        unread += [(kind, value) for value in values]
    entries = yield Command(("XREVRANGE", f"{prefix}requests", "+", "-", "COUNT", MAX_UNREAD))
    for _, names_and_values in entries:
        fields = dict(zip(names_and_values[::2], names_and_values[1::2], strict=True))
        kind = fields.get(b"kind", b"").decode(errors="replace")
        if kind in keys_by_kind and b"value" in fields:
            unread.append((kind, fields[b"value"]))
    return unread
