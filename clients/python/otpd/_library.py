"""The functions of otpd.h."""

import atexit
import ctypes
import functools
import json
import math
import os
import sys
import weakref
from datetime import datetime, timedelta, timezone
from pathlib import Path
from typing import Any

from ._requests import OVERLOAD, Error, Json

_CLOSED = 2
_ERR_FULL = -3
_ERR_CLOSED = -4
_GOODBYE_MILLISECONDS = 1000

_open_handles: "weakref.WeakSet[Handle]" = weakref.WeakSet()


@functools.cache
def _load() -> ctypes.CDLL:
    name = {"win32": "libotpd.dll", "darwin": "libotpd.dylib"}.get(sys.platform, "libotpd.so")
    beside = Path(__file__).with_name(name)
    chosen = os.environ.get("OTPD_LIBRARY")
    path = os.path.abspath(chosen) if chosen else str(beside) if beside.exists() else name

    try:
        # Unlike CDLL it keeps the GIL, which a busy thread would hold for milliseconds after each message.
        library = ctypes.PyDLL(path)
        library.otpd_abi()
    except (OSError, AttributeError) as error:
        advice = f"put {name} into {beside.parent}, or set OTPD_LIBRARY to its path"
        raise OSError(f"cannot load {path} ({error}): {advice}") from None

    atexit.register(_say_goodbye, library)
    return library


def _say_goodbye(library: ctypes.CDLL) -> None:
    for handle in list(_open_handles):
        handle.close()
    library.otpd_drain(_GOODBYE_MILLISECONDS)


def plain(value: Any) -> Any:
    """Returns a copy of a value in the form that the library reads."""
    match value:
        case dict():
            return {key: plain(member) for key, member in value.items()}
        case list() | tuple():
            return [plain(element) for element in value]
        case float() if not math.isfinite(value):
            return json.dumps(value)
        case bytes() | bytearray():
            return "0x" + value.hex()
        case datetime():
            return value.astimezone(timezone.utc).isoformat()
        case timedelta():
            return value // timedelta(microseconds=1) * 1000
    return value


def _encode(message: Json) -> bytes:
    return json.dumps(plain(message), ensure_ascii=False).encode()


class Handle:
    """One handle of the library."""

    def __init__(self, options: Json) -> None:
        self._library = _load()
        self._buffer = ctypes.create_string_buffer(1 << 16)
        self._number: int = self._library.otpd_open(_encode(options))
        if self._number == _ERR_CLOSED:
            raise Error('libotpd does not work after a fork: use multiprocessing.set_start_method("spawn")')
        if self._number < 0:
            raise Error(f"libotpd cannot open another client (status {self._number})")

        self.close = weakref.finalize(self, self._library.otpd_close, self._number)
        _open_handles.add(self)

    @property
    def closed(self) -> bool:
        state: int = self._library.otpd_state(self._number)
        return state == _CLOSED or state < 0

    def send(self, command: Json) -> None:
        text = _encode(command)
        status = self._library.otpd_send(self._number, text, len(text))
        if status == _ERR_FULL:
            raise Error("too many commands are queued: call poll between them", OVERLOAD)
        if status < 0 and status != _ERR_CLOSED:  # the next poll fails the request with the reason
            raise Error(f"libotpd refuses a command of {len(text)} bytes (status {status})")

    def receive(self) -> list[Json]:
        """Takes all messages that have arrived."""
        texts = []
        while text := self._read(self._library.otpd_receive):
            texts.append(text)

        messages: list[Json] = json.loads(b"[%s]" % b",".join(texts)) if texts else []
        return messages

    def info(self) -> Json:
        info: Json = json.loads(self._read(self._library.otpd_info) or "{}")
        return info

    def _read(self, function: Any) -> bytes:
        while (length := function(self._number, self._buffer, len(self._buffer))) >= len(self._buffer):
            self._buffer = ctypes.create_string_buffer(2 * length)
        return self._buffer.value if length > 0 else b""
