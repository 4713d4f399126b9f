"""Errors, and results that come later."""

import asyncio
import contextvars
from collections import deque
from collections.abc import Callable, Generator
from typing import Any, Generic, TypeVar

Json = dict[str, Any]
T = TypeVar("T")

# The codes of the protocol that this package gives itself.
NO_OBJECT = 1
OVERLOAD = 21
LINK_LOST = 24

_ASYNCIO_STEP_SECONDS = 0.005

# Whether a client runs the present coroutine, and not asyncio or an engine.
run_by_client = contextvars.ContextVar("run_by_client", default=False)


class NextPoll:
    """Suspends a coroutine until it is worth looking again."""

    def __await__(self) -> Generator[Any, None, None]:
        if run_by_client.get() or not _in_asyncio():
            yield  # for a poll, or a frame of the engine
        else:
            yield from asyncio.sleep(_ASYNCIO_STEP_SECONDS).__await__()


def _in_asyncio() -> bool:
    try:
        return asyncio.current_task() is not None
    except RuntimeError:
        return False


class Error(Exception):
    """The server or the library has refused something.

    code and reason are those of the protocol, or 0. If unknown is true, the request may have had its effect all the
    same. until is the expected end of a maintenance in Unix seconds, or 0. for_player is what to show to the player,
    since the error's own text may name a field or a session.
    """

    def __init__(
        self,
        text: str,
        code: int = 0,
        unknown: bool = False,
        reason: int = 0,
        until: int = 0,
        for_player: str = "That is not possible right now.",
        **_newer: object,
    ) -> None:
        super().__init__(text)
        self.code = code
        self.unknown = unknown
        self.reason = reason
        self.until = until
        self.for_player = for_player


class Closed(Error):
    """The client has ended for good."""


class Request(Generic[T]):
    """A result that a later poll brings. Await it, give it to Client.wait, or look at done in each frame.

    If it fails and the game has done none of these by the next poll, Client.on_error is told.
    """

    _result: T

    def __init__(self, failures: "deque[Request[Any]]") -> None:
        self._failures = failures
        self._done = False
        self._watched = False
        self._error: Exception | None = None
        self._cancel: Callable[[], object] | None = None

    @property
    def done(self) -> bool:
        """Whether it has succeeded or failed."""
        self._watched = True
        return self._done

    def result(self) -> T:
        """Returns the result of a request that is done, or raises its error."""
        if not self.done:
            raise RuntimeError("the request is not done yet: await it, or pass it to Client.wait")
        if self._error:
            raise self._error
        return self._result

    def cancel(self) -> None:
        """Stops waiting, so that the request fails soon. The server may still carry it out."""
        if not self.done and self._cancel:
            self._cancel()

    def __await__(self) -> Generator[Any, None, T]:
        while not self.done:
            yield from NextPoll().__await__()
        return self.result()

    def _succeed(self, result: T) -> None:
        if not self._done:
            self._done = True
            self._result = result

    def _fail(self, error: Exception) -> None:
        if self._done:
            return

        self._done = True
        self._error = error
        if not self._watched and not isinstance(error, Closed):  # poll raises that
            self._failures.append(self)
