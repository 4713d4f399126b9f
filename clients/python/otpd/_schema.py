"""What the package needs to know about types. They have the form of /schema.json."""

import math
import struct
from typing import Any

from ._requests import Json

FLOATS = ("float32", "float64", "packed")

_ZEROS = {"bool": False, "string": "", "bytes": b"", "id": "none", "time": "0001-01-01T00:00:00Z"}


class Schema:
    """The fields of each class by their names, and its ancestors."""

    def __init__(self, description: Json) -> None:
        classes = description.get("classes", [])
        self.fields: dict[str, dict[str, Json]] = {c["name"]: {f["name"]: f for f in c["fields"]} for c in classes}
        self.lineage: dict[str, list[str]] = {c["name"]: c["is"] for c in classes}
        self.uberdogs: dict[str, str] = description.get("uberdogs", {})

    def marked(self, class_name: str, mark: str) -> Json | None:
        """Returns the field of a class that has a member such as "input"."""
        return next((field for field in self.fields[class_name].values() if field.get(mark)), None)

    def check(self, class_name: str) -> None:
        """Refuses a class that the game does not have, once that is known."""
        if self.fields and class_name not in self.fields:
            raise ValueError(f"the game has no class {class_name!r}")

    def type_of(self, class_name: str, field: str, part: str = "type") -> Json:
        """Returns the type of a field, or that of its reply."""
        kind: Json = self.fields[class_name][field][part]
        return kind


def decoded(kind: Json, value: Any) -> Any:
    """Returns a value with numbers and bytes where JSON has strings for them."""
    match value:
        case dict() if kind["is"] == "struct":
            return {name: decoded(kind["of"][name], member) for name, member in value.items()}
        case dict():
            return {key: decoded(kind["of"], element) for key, element in value.items()}
        case list():
            return [decoded(kind["of"], element) for element in value]
        case str() if kind["is"] == "bytes":
            return bytes.fromhex(value.removeprefix("0x"))
        case str() if kind["is"] not in _ZEROS:
            return float(value) if kind["is"] in FLOATS else int(value)
    return value


def merged(kind: Json, present: Any, given: Any) -> Any:
    """Returns a value whose structs keep the present value of the members that are not given."""
    if kind["is"] != "struct" or not isinstance(given, dict) or not isinstance(present, dict):
        return given

    known = {name: merged(of, present.get(name), given[name]) for name, of in kind["of"].items() if name in given}
    return present | known


def rounded(kind: Json, value: Any) -> Any:
    """Returns a copy of a value as the server would decode it. None stands for zero.

    Raises ValueError or OverflowError if a number cannot be rounded.
    """
    match kind["is"]:
        case "struct":
            return {name: rounded(of, (value or {}).get(name)) for name, of in kind.get("of", {}).items()}
        case "list":
            zero = [None] * kind.get("min", 0)
            return [rounded(kind["of"], element) for element in value or zero]
        case "map":
            return {key: rounded(kind["of"], element) for key, element in (value or {}).items()}
        case name if name in _ZEROS:
            return _ZEROS[name] if value is None else value
        case name if name in FLOATS:
            return _rounded_float(kind, float(value or 0))
    return int(value or 0)


def _rounded_float(kind: Json, value: float) -> float:
    if kind["is"] == "float32":
        value = struct.unpack("f", struct.pack("f", value))[0]
    if kind["is"] != "packed":
        return value

    mod = kind.get("mod")
    scale = kind.get("scale", 1)
    if mod:
        value %= mod
    value = math.copysign(math.floor(abs(value) * scale + 0.5), value) / scale
    return 0.0 if value == mod else value


def within_limits(kind: Json, value: Any) -> bool:
    """Reports whether the numbers in a rounded value are within their min and max."""
    if kind["is"] == "struct":
        return all(within_limits(of, value[name]) for name, of in kind["of"].items())
    if kind["is"] == "int" or kind["is"] in FLOATS:
        return bool(kind.get("min", -math.inf) <= value <= kind.get("max", math.inf))
    return True


def between(kind: Json, a: Json, b: Json, share: float) -> Json:
    """Returns the struct b, with its floats at a share of the way from a. Angles turn the short way."""
    result = dict(b)
    for name, of in kind["of"].items():
        if mod := of.get("mod"):
            result[name] = (a[name] + math.remainder(b[name] - a[name], mod) * share) % mod
        elif of["is"] in FLOATS:
            result[name] = a[name] + (b[name] - a[name]) * share
    return result
