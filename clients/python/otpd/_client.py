"""The client: it passes commands to the library, and its reports to the game."""

# Whatever a handler of the game raises is passed on, to on_error or to a Request.
# ruff: noqa: BLE001

from __future__ import annotations

import inspect
import itertools
import logging
import socket
import time
from collections import deque
from collections.abc import Awaitable, Callable, Coroutine, Iterator
from dataclasses import dataclass
from typing import Any, Literal
from urllib.error import HTTPError, URLError

from ._interrupts import deferred_interrupt
from ._library import Handle
from ._objects import Entry, Interest, Object
from ._predictor import Predictor, Step
from ._requests import LINK_LOST, Closed, Error, Json, NextPoll, Request, T, run_by_client
from ._schema import Schema, decoded
from ._timeline import Timeline

Handler = Callable[..., Any]
Remove = Callable[[], None]

_WAIT_STEP_SECONDS = 0.002


@dataclass(eq=False)
class _Task:
    coroutine: Coroutine[Any, Any, Any]
    request: Request[Any]
    login: int  # of which its commands are a part, or 0


def _log(error: Exception) -> None:
    logging.getLogger("otpd").error("%r", error, exc_info=error if error.__traceback__ else None)


class Client:
    """A player's connection. It is used on one thread, and all handlers run within poll.

    login runs at the start of each session. With it, the client also comes back after a restart of the server. schema
    is the text of the .dc file for which the game was written. A server that shuts down waits for a game with
    on_draining, which gets the deadline in Unix seconds, or 0 if the server goes on after all.
    """

    def __init__(
        self,
        address: str,
        *,
        login: Callable[[Client], Awaitable[object]] | None = None,
        pin: str = "",
        version: str = "",
        schema: str = "",
        carrier: Literal["", "quic", "websocket"] = "",
        on_draining: Callable[[int], object] | None = None,
    ) -> None:
        self._failures: deque[Request[Any]] = deque()  # that the game has not looked at yet

        self.objects: dict[str, Object] = {}  # by id
        self.connected = False
        self.ready: Request[None] = Request(self._failures)  # done after the first login, or else on connecting
        self.timeline = Timeline(self)

        self._login = login
        self._login_failure: Exception | None = None
        self._on_draining = on_draining
        self._schema = Schema({})
        self._numbers = itertools.count(1)
        self._inbox: deque[Json] = deque()
        self._open: dict[int, tuple[Request[Any], Callable[[Any], Any] | None]] = {}
        self._handlers: dict[tuple[str, str], dict[int, tuple[str, Handler]]] = {}  # by report and field
        self._tasks: deque[_Task] = deque()
        self._running: _Task | None = None
        self._polling = False
        self._closed: Closed | None = None

        options = {"address": address, "pin": pin, "version": version, "schema": schema, "carrier": carrier}
        self._handle = Handle(options | {"login": bool(login), "draining": bool(on_draining)})

    def __enter__(self: T) -> T:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    @property
    def carrier(self) -> str:
        """Either "quic" or "websocket", or empty before the first connection."""
        return str(self._handle.info().get("carrier", ""))

    def poll(self) -> None:
        """Applies what has arrived, and runs its handlers. Raises Closed once the client has ended for good."""
        if self._polling or self._running:
            raise RuntimeError("poll and wait cannot be called in a handler: make it an async def, and use await")

        with deferred_interrupt():
            self._polling = True
            try:
                self._poll()
            finally:
                self._polling = False

        if self._closed:
            raise self._closed.with_traceback(None)

    def wait(self, awaitable: Awaitable[T]) -> T:
        """Polls until a request or a coroutine is done, and returns its result. It is for scripts and bots."""
        request = self._start(awaitable, watched=True)
        while not request.done:
            time.sleep(_WAIT_STEP_SECONDS)
            try:
                self.poll()
            except Closed:
                if not request.done:
                    raise
        return request.result()

    def start(self, awaitable: Awaitable[T]) -> Request[T]:
        """Runs a coroutine, which each poll continues. It can await only what this package returns."""
        return self._start(awaitable)

    async def until(self, condition: Callable[[], object]) -> None:
        """Waits for the first poll at which a condition holds, such as the done of a thread's Future."""
        while not condition():
            if self._closed:
                raise self._closed
            await NextPoll()

    def close(self) -> None:
        """Sends what is queued, and ends the session. All objects leave."""
        self._handle.close()
        self._inbox.clear()
        self._end(Closed("the client is closed"))

    def all(self, class_name: str) -> list[Object]:
        """Returns the objects of a class and its subclasses that are in view or owned."""
        self._schema.check(class_name)
        return [found for found in self.objects.values() if found.here and found.is_a(class_name)]

    def uberdog(self, name: str) -> Object:
        """Returns an UberDOG by its class or its id."""
        class_name = self._schema.uberdogs.get(name, name)
        return Object(self, name, [class_name, *self._schema.lineage.get(class_name, ())])

    def own(self, class_name: str, *, timeout: float = 10) -> Request[Object]:
        """Waits until the client owns an object of a class, such as its avatar after the login."""
        return self._ask({"do": "own", "class": class_name, "timeout": round(timeout * 1000)}, self.objects.get)

    def open(self, parent: str, *zones: int) -> Interest:
        """Makes the objects in some zones visible."""
        return Interest(self, {"do": "open", "parent": parent, "zones": zones})

    def follow(self, owned: Object, outer: int = 0) -> Interest:
        """Makes visible what is around an owned object wherever it goes, and around outer of its parents."""
        return Interest(self, {"do": "follow", "id": owned.id, "outer": outer})

    def predict(self, owned: Object, step: Step, *, send_rate: float = 0) -> Predictor:
        """Predicts an object for one session. step(value, input) returns the members of the value that change."""
        return Predictor(owned, step, send_rate)

    def session(self) -> Request[Json]:
        """Asks the library for the session's id and account, the server's time now, and the roundTrip in ms."""
        return self._ask({"do": "session"})

    # Each of these returns a function that removes the handler. A class includes its subclasses.

    def on_enter(self, class_name: str, handler: Callable[[Object], object]) -> Remove:
        """Handles the objects that enter, and at once those that are here."""
        remove = self._add("enter", "", class_name, handler)
        for present in list(self.objects.values()):
            if present.here and present.is_a(class_name):
                self._run(handler, present)
        return remove

    def on_leave(self, class_name: str, handler: Callable[[Object], object]) -> Remove:
        """Handles the objects that leave the view, or are deleted."""
        return self._add("leave", "", class_name, handler)

    def on(self, class_name: str, field: str, handler: Callable[[Object, Any], object]) -> Remove:
        """Handles a field's new values, its events or its calls. For a call, return the result or raise Error."""
        return self._add("field", field, class_name, handler)

    def on_entry(self, class_name: str, field: str, handler: Callable[[Object, Entry], object]) -> Remove:
        """Handles each change within a map or list."""
        return self._add("entry", field, class_name, handler)

    def on_connected(self, handler: Callable[[bool], object]) -> Remove:
        """Handles the changes of connected. The client reconnects by itself."""
        return self._add("connected", "", "", handler)

    def on_error(self, handler: Callable[[Exception], object]) -> Remove:
        """Gets the errors that nobody waits for, and the exceptions of handlers. Without one they are logged."""
        return self._add("error", "", "", handler)

    def on_caught_up(self, handler: Callable[[int], object]) -> Remove:
        """Gets the number of events that were missed during a long time without a poll."""
        return self._add("caught-up", "", "", handler)

    def _add(self, saw: str, field: str, class_name: str, handler: Handler) -> Remove:
        handlers = self._handlers.setdefault((saw, field), {})
        number = next(self._numbers)
        handlers[number] = (class_name, handler)
        self._check_names(class_name, field)

        def remove() -> None:
            handlers.pop(number, None)

        return remove

    def _check_names(self, class_name: str, field: str) -> None:
        """Reports a handler that can never run."""
        classes = self._schema.fields
        if not classes or not class_name:
            return

        if class_name not in classes:
            self._report(Error(f"a handler names the class {class_name!r}, which the game does not have"))
        elif field and field not in classes[class_name]:
            self._report(Error(f"a handler names the field {field!r}, which {class_name} does not have"))

    def _handlers_of(self, saw: str, field: str, subject: Any) -> Iterator[Handler]:
        handlers = self._handlers.get((saw, field), {})
        for number, (class_name, handler) in list(handlers.items()):
            if number in handlers and (not class_name or subject.is_a(class_name)):
                yield handler

    def _tell(self, saw: str, field: str, *arguments: Any) -> None:
        for handler in self._handlers_of(saw, field, arguments[0]):
            self._run(handler, *arguments)

    def _run(self, handler: Handler, *arguments: Any) -> None:
        """Runs a handler of the game, whose failure must not keep the others from running."""
        try:
            result = handler(*arguments)
        except Exception as error:
            self._report(error)
            return

        if inspect.iscoroutine(result):
            self._start(result)

    def _report(self, error: Exception) -> None:
        for handler in list(self._handlers_of("error", "", error)) or [_log]:
            try:
                handler(error)
            except Exception as worse:
                _log(worse)

    def _report_failures(self) -> None:
        failures = list(self._failures)
        self._failures.clear()
        for request in failures:
            if request._error and not request._watched:
                self._report(request._error)

    def _poll(self) -> None:
        self._report_failures()
        self._inbox.extend(self._handle.receive())
        while self._inbox:
            self._take(self._inbox.popleft())
        if self._handle.closed:
            self._end(Closed(self._handle.info().get("error", "the client is closed")))

        for _ in range(len(self._tasks)):
            self._resume(self._tasks.popleft())

    def _refuse(self, why: Error) -> Request[Any]:
        request: Request[Any] = Request(self._failures)
        request._fail(self._closed or why)
        return request

    def _ask(self, command: Json, convert: Callable[[Any], Any] | None = None) -> Request[Any]:
        if self._closed:
            return self._refuse(self._closed)

        request: Request[Any] = Request(self._failures)
        number = next(self._numbers)
        self._handle.send(command | {"n": number, "login": self._running.login if self._running else 0})
        self._open[number] = (request, convert)
        request._cancel = lambda: self._ask({"do": "cancel", "request": number})
        return request

    def _start(self, awaitable: Awaitable[T], *, login: int = 0, watched: bool = False) -> Request[T]:
        async def run() -> T:
            return await awaitable

        request: Request[T] = Request(self._failures)
        request._watched = watched
        request._cancel = lambda: request._fail(Error("the coroutine was cancelled"))
        self._resume(_Task(run(), request, login))
        return request

    def _resume(self, task: _Task) -> None:
        outer, self._running = self._running, task
        mark = run_by_client.set(True)
        try:
            if task.request._done:
                task.coroutine.close()
                return

            if task.coroutine.send(None) is not None:
                task.coroutine.throw(TypeError("a coroutine that otpd runs cannot await this: use client.until"))
            self._tasks.append(task)
        except StopIteration as end:
            task.request._succeed(end.value)
        except Exception as error:
            task.request._fail(error)
        finally:
            run_by_client.reset(mark)
            self._running = outer

    def _take(self, message: Json) -> None:
        match message.get("saw"):
            case "update":
                self._update(self.objects[message["id"]], message)
            case None:
                self._take_answer(message)
            case "enter" | "declare":
                self._enter(message)
            case "leave" | "delete" as saw:
                self._leave(self.objects[message["id"]], saw == "delete")
            case "event":
                sender = self.objects.get(message["id"]) or self.uberdog(message["id"])
                self._tell("field", message["field"], sender, sender._decode(message["field"], message["value"]))
            case "call":
                self._start(self._answer(self.objects[message["id"]], message))
            case "schema":
                self._take_schema(message["value"])
            case "login":
                self._start_login(message["login"])
            case "connected":
                self.connected = message["value"]
                self._tell("connected", "", self.connected)
                if not self._login:
                    self.ready._succeed(None)
            case "caught-up":
                self._tell("caught-up", "", message["missed"])
            case "draining" if self._on_draining:
                self._run(self._on_draining, message.get("until", 0))
            case "error":
                self._report(Error(**message["error"]))
            case "closed":
                self._end(Closed(**message.get("error", {"text": "the client is closed"})))

    def _take_answer(self, answer: Json) -> None:
        if answer["n"] not in self._open:  # Ctrl-C came just as its command was sent
            return

        request, convert = self._open.pop(answer["n"])
        if "error" in answer:
            request._fail(Error(**answer["error"]))
        else:
            request._succeed(convert(answer["ok"]) if convert else answer["ok"])

    def _take_schema(self, description: Json) -> None:
        self._schema = Schema(description)
        for (_, field), handlers in list(self._handlers.items()):
            for class_name, _ in list(handlers.values()):
                self._check_names(class_name, field)

    def _enter(self, report: Json) -> None:
        entered = self.objects.setdefault(report["id"], Object(self, report["id"], report["is"]))
        entered._apply(report)
        entered.here = report["saw"] == "enter"
        if entered.here:
            self._tell("enter", "", entered)

    def _update(self, changed: Object, report: Json) -> None:
        changed._apply(report)
        for entry in report.get("entries", ()):
            element = self._schema.type_of(changed.class_name, entry["field"])["of"]
            old, value = decoded(element, entry.get("old")), decoded(element, entry.get("value"))
            self._tell("entry", entry["field"], changed, Entry(entry["key"], old, value))

        for field in report.get("changed", ()):
            self._tell("field", field, changed, changed._values[field])

    def _leave(self, left: Object, deleted: bool) -> None:
        del self.objects[left.id]
        left._left = True
        if left.here:
            left.here = left.owned = False
            left.deleted = deleted
            self.timeline._remember(left)
            self._tell("leave", "", left)

    async def _answer(self, called: Object, call: Json) -> None:
        answer = {"do": "answer", "call": call["call"]}
        try:
            handler = next(self._handlers_of("field", call["field"], called), None)
            if not handler:
                raise Error(f"no handler for {call['field']}")

            result = handler(called, called._decode(call["field"], call["value"]))
            self._ask(answer | {"value": await result if inspect.isawaitable(result) else result})
        except Error as refusal:
            self._ask(answer | {"error": {"text": str(refusal)}})
        except Exception:
            self._ask(answer | {"error": {"text": "the client's handler has failed"}})
            raise

    def _start_login(self, number: int) -> None:
        for task in self._tasks:
            if task.login:
                task.request.cancel()
        self._start(self._log_in(), login=number, watched=True)

    async def _log_in(self) -> None:
        assert self._login
        self._login_failure = None
        try:
            await self._login(self)
        except Exception as error:
            self._login_failure = error
            await self._ask({"do": "ready", "error": _login_error(error)})
        else:
            await self._ask({"do": "ready"})
            self.ready._succeed(None)

    def _end(self, why: Closed) -> None:
        if self._closed:
            return

        why.__cause__ = self._login_failure
        self._closed = why
        self.connected = False
        self.ready._fail(why)
        for request, _ in self._open.values():
            request._fail(Closed(str(why), why.code, True, why.reason, why.until, why.for_player))
        self._open.clear()
        self._report_failures()

        for left in list(self.objects.values()):
            self._leave(left, False)


def _login_error(error: Exception) -> Json:
    """Describes why a login has failed. The library repeats it if the code says that the cause may pass."""
    if isinstance(error, Error):
        return {"code": error.code, "text": str(error)}

    offline = isinstance(error, ConnectionError | TimeoutError | socket.gaierror | URLError)
    return {"code": LINK_LOST if offline and not isinstance(error, HTTPError) else 0, "text": repr(error)}
