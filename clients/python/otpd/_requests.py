"""Errors, and results that come later."""

from collections.abc import Callable, Generator
from typing import Any, Generic, TypeVar

Json = dict[str, Any]
T = TypeVar("T")

# The codes of the protocol that this package gives itself.
OVERLOAD = 21
LINK_LOST = 24


class Error(Exception):
    """The server or the library has refused something.

    code and reason are those of the protocol, or 0. If unknown is true, the request may have had its effect all the
    same. until is the expected end of a maintenance in Unix seconds, or 0.
    """

    def __init__(
        self, text: str, code: int = 0, unknown: bool = False, reason: int = 0, until: int = 0, **_newer: object
    ) -> None:
        super().__init__(text)
        self.code = code
        self.unknown = unknown
        self.reason = reason
        self.until = until


class Closed(Error):
    """The client has ended for good."""


class Request(Generic[T]):
    """A result that a later poll brings. Await it, give it to Client.wait, or look at done in each frame.

    If it fails before the game has done any of these, Client.on_error is told.
    """

    _result: T

    def __init__(self, report: Callable[[Exception], None]) -> None:
        self._report = report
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

    def __await__(self) -> Generator[None, None, T]:
        while not self.done:
            yield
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
            self._report(error)
