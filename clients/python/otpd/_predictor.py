"""Prediction. The library paces, numbers and repeats inputs. Only what needs the game's step is here."""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime, timezone
from typing import TYPE_CHECKING, Any

from ._requests import Json, Request
from ._schema import between, merged, rounded, within_limits

if TYPE_CHECKING:
    from ._objects import Object

Step = Callable[[Json, Any], Json]


@dataclass(frozen=True)
class Flight:
    """A projectile of an input, which the timeline draws at once. The server's object takes over when it arrives."""

    class_name: str
    path: Sequence[Json]  # two or more positions, after which it goes straight on
    every: float = 1  # the seconds between them


class Predictor:
    """Sends the inputs of an owned object, and shows their effect at once. In each frame:

    for _ in predictor.due():
        predictor.input({"X": x, "Y": y})
    """

    def __init__(self, steered: Object, step: Step, send_rate: float) -> None:
        self.ease = 0.1  # how many seconds shown takes to follow a correction

        self._client = steered._client
        inputs = self._client._schema.marked(steered.class_name, "input")
        predicted = self._client._schema.marked(steered.class_name, "predicted")
        if not inputs or not predicted:
            raise ValueError(f"{steered.class_name} has no inputs")

        self._object = steered
        self._step = step
        self._on_corrected: list[Callable[[Json, Json], object]] = []
        self._field: str = predicted["name"]
        self._type: Json = predicted["type"]
        self._input_type: Json = inputs["type"]["of"]["Inputs"]["of"]

        # An input's request has its number as the result.
        self._unconfirmed: list[tuple[Request[int], Any]] = []
        self._truth: Json = steered[self._field]
        self._asked: Request[Json] | None = None
        self._steps = 1.0  # since the last input
        self._corrected_at = -math.inf

        if steered._predictor:
            self._unconfirmed = list(steered._predictor._unconfirmed)
        self._ends = self._replay()  # the values before and after the last input
        self._wrong = self._ends  # the same without the corrections that are being eased
        steered._predictor = self
        steered._ask({"do": "predict", "rate": send_rate})

    def on_corrected(self, handler: Callable[[Json, Json], object]) -> None:
        """Handles each wrong prediction. The handler gets that, and the right value."""
        self._on_corrected.append(handler)

    def due(self) -> Iterator[None]:
        """Yields once for each step that is due. A game that stands still need not give an input for it."""
        if not self._object.owned or (self._asked and not self._asked.done):
            return

        try:
            if self._asked and not self._asked._error:  # the object has left meanwhile
                answer = self._asked.result()
                self._steps = answer["steps"]
                for _ in range(answer["due"]):
                    yield
        finally:
            self._asked = self._client._ask({"do": "due", "id": self._object.id})
            self._asked._watched = True

    def input(self, value: Any, *projectiles: Flight) -> Request[int]:
        """Sends one input, and applies it. If the request fails, it is taken back."""
        self._reconcile()
        given = rounded(self._input_type, value)
        after = self._apply(self._ends[1], given)

        launch = [{"class": p.class_name, "path": p.path, "every": p.every * 1000} for p in projectiles]
        command = {"do": "input", "value": self._seen(value), "launch": launch}
        request: Request[int] = self._object._ask(command)

        self._unconfirmed.append((request, given))
        self._ends = (self._ends[1], after)
        self._steps = max(0, self._steps - 1)
        if self._eased() < 1:
            self._wrong = (self._wrong[1], self._apply(self._wrong[1], given))
        return request

    @property
    def value(self) -> Json:
        """The server's value after all inputs that it has not used yet."""
        self._reconcile()
        return dict(self._ends[1])

    @property
    def shown(self) -> Json:
        """The value to draw. It moves evenly between steps, and eases corrections."""
        self._reconcile()
        before, after = self._blend()
        if self._steps >= 1 or _teleported(before, after):
            return dict(after)
        return between(self._type, before, after, self._steps)

    def _seen(self, value: Any) -> Any:
        """Adds the time that is on the screen. The library's timeline is a frame ahead of that."""
        now = self._client.timeline.now
        if now and self._input_type["is"] == "struct" and self._input_type["of"].get("Seen", {}).get("is") == "time":
            return {"Seen": datetime.fromtimestamp(now, timezone.utc)} | (value or {})
        return value

    def _apply(self, value: Json, given: Any) -> Json:
        """Makes one step, on copies. A result that the field cannot hold is dropped, as on the server."""
        changes = self._step(rounded(self._type, value), rounded(self._input_type, given))
        if not isinstance(changes, dict):
            raise TypeError(f"the step must return a dict with the members of {self._field} that change")

        try:
            result: Json = rounded(self._type, merged(self._type, value, changes))
        except (ValueError, OverflowError):
            return value
        return result if within_limits(self._type, result) else value

    def _replay(self) -> tuple[Json, Json]:
        before = after = rounded(self._type, self._truth)
        for _, given in self._unconfirmed:
            before, after = after, self._apply(after, given)
        return before, after

    def _reconcile(self) -> None:
        accepted = [(request, given) for request, given in self._unconfirmed if not request._error]
        if len(accepted) < len(self._unconfirmed):
            self._unconfirmed = accepted
            self._ends = self._replay()

        truth = self._object[self._field]
        if truth is self._truth and (self._object.owned or not accepted):
            return

        wrong, shown = self._ends[1], self._blend()
        self._truth = truth
        self._unconfirmed = [(request, given) for request, given in accepted if self._waits(request)]
        replayed = self._replay()
        if self._same(wrong, replayed[1]):
            self._ends = (self._ends[0], replayed[1])  # the last step is still being drawn
            return

        self._ends = replayed
        self._wrong = shown
        self._corrected_at = -math.inf if _teleported(wrong, replayed[1]) else time.perf_counter()
        for handler in self._on_corrected:
            self._client._run(handler, wrong, dict(replayed[1]))

    def _waits(self, request: Request[int]) -> bool:
        """Whether the server has yet to use an input. Numbers wrap around."""
        return self._object.owned and (
            not request._done or 0 < (request._result - self._truth["Input"]) % 2**32 < 2**31
        )

    def _same(self, a: Json, b: Json) -> bool:
        """Compares two values, except for what only the server sets."""
        return all(name == "Input" or of["is"] == "time" or a[name] == b[name] for name, of in self._type["of"].items())

    def _eased(self) -> float:
        return min(1, (time.perf_counter() - self._corrected_at) / self.ease) if self.ease > 0 else 1

    def _blend(self) -> tuple[Json, Json]:
        share = self._eased()
        if share == 1:
            return self._ends

        before, after = (between(self._type, a, b, share) for a, b in zip(self._wrong, self._ends, strict=True))
        return before, after


def _teleported(a: Json, b: Json) -> bool:
    return a.get("Teleports") != b.get("Teleports")
