"""The timeline. The library computes each frame while the game draws the one before."""

from __future__ import annotations

import time
from collections import OrderedDict
from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ._requests import Json, Request

if TYPE_CHECKING:
    from ._client import Client
    from ._objects import Object

# The library draws an object for at most two seconds after it has left.
_DEPARTED_SECONDS = 5


@dataclass
class Drawn:
    """An object as one frame shows it."""

    key: int  # stays the same while it is drawn, and is never used again: keep sprites by it
    class_name: str
    object: Object | None  # may have left already; None for a launched projectile until the server's is known
    parent: str
    position: Json


class Timeline:
    """Shows the world slightly in the past, so that objects move evenly. In each frame:

    client.timeline.advance()
    for drawn in client.timeline.draw("Avatar"): ...
    """

    def __init__(self, client: Client) -> None:
        self.now = 0.0  # the server time of the frame, in Unix seconds; 0 before the first one
        self.delay = 0.0  # how many seconds that is behind the server's clock

        self._client = client
        self._asked: Request[None] | None = None
        self._frame: dict[int, Drawn] = {}
        self._predicted: set[int] = set()  # the keys whose position comes from a predictor
        self._departed: OrderedDict[str, tuple[float, Object]] = OrderedDict()

    def advance(self) -> None:
        """Asks for the next frame, which the next poll brings."""
        if not self._asked or self._asked.done:
            self._asked = self._client._ask({"do": "draw"}, self._show)

    def draw(self, class_name: str | None = None) -> list[Drawn]:
        """Returns all objects with a position, or those of a class and its subclasses."""
        if class_name:
            self._client._schema.check(class_name)
        lineage = self._client._schema.lineage
        found = [d for d in self._frame.values() if not class_name or class_name in lineage.get(d.class_name, ())]

        for drawn in found:
            if drawn.key in self._predicted and drawn.object and drawn.object._predictor:
                shown = drawn.object._predictor.shown
                if shown.get("Teleports") == drawn.position.get("Teleports"):  # else its parent may be another one
                    drawn.position = shown
        return found

    def later(self, function: Callable[[], object]) -> None:
        """Runs a function when the moment of the running handler is drawn."""
        self._client._ask({"do": "later"}, lambda _: self._client._run(function))

    def _show(self, answer: Json) -> None:
        self.now = answer["now"] / 1000
        self.delay = answer["delay"] / 1000
        before, self._frame = self._frame, {}
        self._predicted.clear()

        for d in answer["drawn"]:
            key = d["key"]
            if d.get("held") and key in before:
                self._frame[key] = before[key]
                continue

            known = before[key].object if key in before else None
            self._frame[key] = Drawn(key, d["class"], known or self._find(d.get("id", "")), d["parent"], d["position"])
            if d.get("predicted"):
                self._predicted.add(key)

    def _find(self, id: str) -> Object | None:
        return self._client.objects.get(id) or self._departed.get(id, (0, None))[1]

    def _remember(self, departed: Object) -> None:
        """Keeps an object that may not have been drawn yet."""
        now = time.monotonic()
        self._departed[departed.id] = (now, departed)
        self._departed.move_to_end(departed.id)

        while next(iter(self._departed.values()))[0] < now - _DEPARTED_SECONDS:
            self._departed.popitem(last=False)
