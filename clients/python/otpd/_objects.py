"""Objects and interests."""

from __future__ import annotations

from collections.abc import Callable, Generator
from contextlib import suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from ._library import plain
from ._requests import NO_OBJECT, Error, Json, Request
from ._schema import decoded, merged, rounded

if TYPE_CHECKING:
    from ._client import Client
    from ._predictor import Predictor


class Object:
    """An object of the world, or an UberDOG. avatar["Name"] reads a field. Change its values only with set."""

    def __init__(self, client: Client, id: str, classes: list[str]) -> None:
        self.id = id
        self.class_name = classes[0]
        self.parent = "none"
        self.zone = 0
        self.owned = False
        self.here = False  # it is in view or owned
        self.deleted = False  # it has left because it is gone from the world

        self._client = client
        self._classes = classes
        self._left = False
        self._values: Json = {}
        self._written: dict[str, tuple[Request[None], Any]] = {}  # by field: the last write, and its value
        self._predictor: Predictor | None = None

    def __repr__(self) -> str:
        return f"<{self.class_name} {self.id}>"

    def __getitem__(self, field: str) -> Any:
        written = self._written.get(field)
        if written and not written[0]._done:
            return written[1]
        return self._values[field]

    def __contains__(self, field: str) -> bool:
        return field in self._values

    @property
    def values(self) -> Json:
        """All values, by the names of their fields."""
        return {field: self[field] for field in self._values}

    def is_a(self, class_name: str) -> bool:
        """Whether it has that class, or a subclass."""
        return class_name in self._classes

    def set(self, **values: Any) -> Request[None]:
        """Sets fields together. On a grid, a position also moves the object to its cell."""
        return self._write({"do": "set"}, values)

    def move(self, parent: str, zone: int, /, **values: Any) -> Request[None]:
        """Moves an owned object, and sets fields in the same step."""
        return self._write({"do": "move", "parent": parent, "zone": zone}, values)

    def send(self, field: str, value: Any = None) -> Request[None]:
        """Sends an event."""
        return self._ask({"do": "send", "field": field, "value": value})

    def call(self, field: str, value: Any = None, *, timeout: float = 0) -> Request[Any]:
        """Makes a call. timeout is in seconds; by default it is the field's, or else 10."""
        command = {"do": "call", "field": field, "value": value, "timeout": round(timeout * 1000)}
        return self._ask(command, lambda result: self._decode(field, result, "reply"))

    def allow(self, field: str) -> Request[None]:
        """Notes that the game has granted this session a field beyond its keywords."""
        return self._ask({"do": "allow", "field": field})

    def _ask(self, command: Json, convert: Callable[[Any], Any] | None = None) -> Request[Any]:
        if self._left:  # the library may have another object with this id, whose values this one does not show
            return self._client._refuse(Error(f"{self} has left: find it again if it is back", NO_OBJECT))
        return self._client._ask(command | {"id": self.id}, convert)

    def _write(self, command: Json, values: Json) -> Request[None]:
        request: Request[None] = self._ask(command | {"values": values})

        # The library's update comes with a later poll, but the game must read what it has just written.
        for field, value in plain(values).items():
            with suppress(LookupError, TypeError, ValueError, OverflowError, AttributeError):  # the library says why
                kind = self._client._schema.type_of(self.class_name, field)
                self._written[field] = (request, rounded(kind, merged(kind, self[field], decoded(kind, value))))
        return request

    def _decode(self, field: str, value: Any, part: str = "type") -> Any:
        schema = self._client._schema
        class_name = schema.uberdogs.get(self.id, self.class_name)
        return decoded(schema.type_of(class_name, field, part), value)

    def _apply(self, report: Json) -> None:
        for field, value in report.get("values", {}).items():
            self._values[field] = self._decode(field, value)
        if "parent" in report:
            self.parent = report["parent"]
            self.zone = report["zone"]
        if "owned" in report:
            self.owned = report["owned"]


@dataclass(frozen=True)
class Entry:
    """A change in a map or list. old is None if the entry was added, and value if it was removed."""

    key: str | int
    old: Any
    value: Any


class Interest:
    """Makes objects visible, in this session and the later ones. Await it until all of them have entered."""

    def __init__(self, client: Client, command: Json) -> None:
        self._client = client
        self._name = str(next(client._numbers))
        self.opened: Request[None] = client._ask(command | {"interest": self._name})

    def __await__(self) -> Generator[Any, None, Interest]:
        yield from self.opened.__await__()
        return self

    def alter(self, parent: str, *zones: int) -> Request[None]:
        """Changes the zones. What is in both the old and the new ones stays in view."""
        return self._client._ask({"do": "alter", "interest": self._name, "parent": parent, "zones": zones})

    def close(self) -> Request[None]:
        """Closes it."""
        return self._client._ask({"do": "close", "interest": self._name})
