"""Write a Redis operation once, as a generator of commands, and get both a blocking and an asyncio method from it.

::

    class Commands:
        @operation
        def now_ms(self) -> RedisOperation[int]:
            \"\"\"Return the job queue's time.\"\"\"
            return int((yield Command(...)))

    class JobQueue(Commands, BlockingClient): ...  # job_queue.now_ms()
    class AsyncJobQueue(Commands, AsyncClient): ...  # await job_queue.now_ms()

To use an operation inside another one, write ``yield from Commands.now_ms(self)``.
"""

import functools
from collections.abc import Callable, Coroutine
from typing import Any, Concatenate, Generic, ParamSpec, Self, TypeVar, overload

from rapid.job_queue.connection import AsyncConnection, BlockingConnection
from rapid.job_queue.redis_operation import RedisOperation

P = ParamSpec("P")
T = TypeVar("T")


class BlockingClient:
    """Base of classes with blocking operations. Threads may share an object."""

    def __init__(self, connection: BlockingConnection) -> None:
        self._connection = connection

    @property
    def connection(self) -> BlockingConnection:
        """The connection, which other clients of the same server can share."""
        return self._connection


class AsyncClient:
    """Base of classes whose operations are coroutines. Tasks may share an object.

    An operation may be cancelled at any time.
    """

    def __init__(self, connection: AsyncConnection) -> None:
        self._connection = connection

    @property
    def connection(self) -> AsyncConnection:
        """The connection, which other clients of the same server can share."""
        return self._connection


class BlockingSession(BlockingClient):
    """A `BlockingClient` client that owns its connection. Close it, or use it as a context manager."""

    def close(self) -> None:
        """Close all connections."""
        self._connection.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class AsyncSession(AsyncClient):
    """An `AsyncClient` client that owns its connection. Close it, or use it as a context manager."""

    async def close(self) -> None:
        """Close all connections."""
        await self._connection.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()


class operation(Generic[P, T]):  # noqa: N801 - a decorator, like `property`
    """A decorator that turns a generator of commands into a method.

    The method blocks in subclasses of `BlockingClient`, and is a coroutine in subclasses of `AsyncClient`.
    """

    def __init__(self, talk: Callable[Concatenate[Any, P], RedisOperation[T]]) -> None:
        @functools.wraps(talk)
        def blocking_method(client: BlockingClient, *args: P.args, **kwargs: P.kwargs) -> T:
            return client.connection.run(talk(client, *args, **kwargs))

        @functools.wraps(talk)
        async def async_method(client: AsyncClient, *args: P.args, **kwargs: P.kwargs) -> T:
            return await client.connection.run(talk(client, *args, **kwargs))

        self._generator, self._blocking_method, self._async_method = talk, blocking_method, async_method
        self.__doc__ = talk.__doc__

    @overload
    def __get__(self, client: BlockingClient, owner: Any = None) -> Callable[P, T]: ...
    @overload
    def __get__(self, client: AsyncClient, owner: Any = None) -> Callable[P, Coroutine[Any, Any, T]]: ...
    @overload
    def __get__(self, client: None, owner: Any = None) -> Callable[Concatenate[Any, P], RedisOperation[T]]: ...
    def __get__(self, client: Any, owner: Any = None) -> Any:
        """Return the method of the class; for a class without a connection, return the generator."""
        client_class = owner or type(client)
        function: Any = (
            self._blocking_method
            if issubclass(client_class, BlockingClient)
            else self._async_method
            if issubclass(client_class, AsyncClient)
            else self._generator
        )
        return function.__get__(client, client_class)
