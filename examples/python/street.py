#!/usr/bin/env python3
"""A client in Python, with nothing but the standard library: it logs in to the street of examples/tavern, prints whom it
sees, and walks from one end to the other. docs/games/writing-a-client.md explains each step.

    go run ./cmd/otpd demo                                # prints: world up in 145ms: clients [127.0.0.1:44152]
    python3 examples/python/street.py 127.0.0.1:44152 monty
"""

import http.client
import json
import math
import os
import socket
import struct
import sys
import time
from dataclasses import dataclass, field
from typing import Any

# Msgpack, as far as the protocol needs it.


def pack(v):
    if v is None:
        return b"\xc0"
    if isinstance(v, bool):
        return b"\xc3" if v else b"\xc2"
    if isinstance(v, int):
        if 0 <= v < 128 or -32 <= v < 0:
            return struct.pack("b", v)
        for code, form in (b"\xcc", ">B"), (b"\xcd", ">H"), (b"\xce", ">I"), (b"\xcf", ">Q"), (b"\xd0", ">b"), (b"\xd1", ">h"), (b"\xd2", ">i"), (b"\xd3", ">q"):
            try:
                return code + struct.pack(form, v)
            except struct.error:
                pass  # it does not fit: the next one is larger
    if isinstance(v, float):
        return b"\xca" + struct.pack(">f", v)
    if isinstance(v, str):
        b = v.encode()
        return (bytes([0xA0 | len(b)]) if len(b) < 32 else b"\xda" + struct.pack(">H", len(b))) + b
    if isinstance(v, bytes):
        return b"\xc5" + struct.pack(">H", len(v)) + v
    # Nothing here has more than 15 elements.
    if isinstance(v, dict):
        return bytes([0x80 | len(v)]) + b"".join(pack(k) + pack(x) for k, x in sorted(v.items()))
    return bytes([0x90 | len(v)]) + b"".join(map(pack, v))


def unpack(b, at=0):
    """The value at a place, and where it ends. IndexError or struct.error: some of it is still to come."""
    c, at = b[at], at + 1

    def number(form):
        nonlocal at
        (v,) = struct.unpack_from(">" + form, b, at)
        at += struct.calcsize(form)
        return v

    if c < 0x80 or c >= 0xE0:
        return (c if c < 0x80 else c - 256), at
    if c in (0xC0, 0xC2, 0xC3):
        return {0xC0: None, 0xC2: False, 0xC3: True}[c], at
    if 0xCA <= c <= 0xD3:
        return number("fdBHIQbhiq"[c - 0xCA]), at
    if 0xA0 <= c < 0xC0 or 0xC4 <= c <= 0xC6 or 0xD9 <= c <= 0xDB:
        n = c & 31 if c < 0xC0 else number("BHI"[(c - 0xC4) if c <= 0xC6 else (c - 0xD9)])
        if at + n > len(b):
            raise IndexError
        text = b[at : at + n]
        return (text if 0xC4 <= c <= 0xC6 else text.decode()), at + n
    n = c & 15 if c < 0xA0 else number("HIHI"[c - 0xDC])
    items = []
    for _ in range(n * (2 if c < 0x90 or c >= 0xDE else 1)):
        v, at = unpack(b, at)
        items.append(v)
    return (dict(zip(items[::2], items[1::2])) if c < 0x90 or c >= 0xDE else items), at


class WebSocket:
    """A stream of bytes in binary messages (RFC 6455)."""

    def __init__(self, host, port):
        self.file = socket.create_connection((host, port)).makefile("rwb")
        self.file.write(
            f"GET / HTTP/1.1\r\nHost: {host}:{port}\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
            "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Version: 13\r\n\r\n".encode()
        )
        self.file.flush()
        status = self.file.readline()
        if b" 101 " not in status:
            raise OSError(status.decode())
        while self.file.readline() != b"\r\n":
            pass

    def send(self, data, kind=2):
        mask = os.urandom(4)
        masked = bytes(x ^ mask[i % 4] for i, x in enumerate(data))
        self.file.write(bytes([0x80 | kind, 0x80 | 126]) + struct.pack(">H", len(data)) + mask + masked)
        self.file.flush()

    def receive(self):
        kind, n = self.file.read(2)
        if n > 125:
            (n,) = struct.unpack(">H" if n == 126 else ">Q", self.file.read(2 if n == 126 else 8))
        data = self.file.read(n)
        if kind & 15 == 8:
            code = struct.unpack(">H", data[:2])[0] if data else 1005
            raise EOFError(f"closed: reason {code - 4000}: {data[2:].decode()}")
        if kind & 15 == 9:
            self.send(data, 10)  # pong
        return data if kind & 15 in (0, 2) else b""


# The numbers of frames.
HELLO, WELCOME, DISCONNECT, EJECT, HEARTBEAT, MOVE, CALL, REPLY, REFUSED, SCHEMA = 1, 2, 3, 4, 5, 10, 11, 12, 13, 15
DECLARE, UNDECLARE, GROUND, LATEST, UPDATES, DONE, VALUES, UPDATE, SET = 19, 20, 21, 110, 112, 113, 118, 120, 121
LEAVE, LOCATION, ENTER, LEAVE_OWNER, ENTER_OWNER, INTEREST_DONE, FOLLOW = 132, 140, 143, 161, 173, 204, 205

# An object is kept as long as there is one of three reasons for it.
COMES = {ENTER: "seen", ENTER_OWNER: "owned", DECLARE: "declared"}
GOES = {LEAVE: "seen", LEAVE_OWNER: "owned", UNDECLARE: "declared"}


@dataclass
class Grid:
    start: int
    cols: int
    rows: int
    cell: float
    radius: int
    hysteresis: float

    def next_zone(self, zone: int, x: float, y: float) -> int:
        """The zone of an object that was in zone, and is at (x, y) now."""
        if not self.start <= zone < self.start + self.cols * self.rows:
            return zone
        row, col = divmod(zone - self.start, self.cols)
        left, bottom = (col - self.cols / 2) * self.cell, (row - self.rows / 2) * self.cell
        near = self.hysteresis
        if left - near <= x <= left + self.cell + near and bottom - near <= y <= bottom + self.cell + near:
            return zone
        col, row = math.floor(x / self.cell + self.cols / 2), math.floor(y / self.cell + self.rows / 2)
        if not (0 <= col < self.cols and 0 <= row < self.rows):
            raise ValueError(f"{x}, {y} is outside of the grid")
        return self.start + row * self.cols + col


@dataclass
class Thing:
    kind: dict[str, Any]  # its class, as in /schema.json
    location: Any = None  # [parent, zone]
    values: dict[str, Any] = field(default_factory=dict)
    reasons: set[str] = field(default_factory=set)

    def update(self, changes: dict[int, Any] | None) -> None:
        """Stores values. Events are not stored, and this game has no molecular fields."""
        for f in self.kind["fields"]:
            if f["n"] in (changes or {}) and "kind" not in f:
                self.values[f["name"]] = changes[f["n"]]


class Client:
    def __init__(self, address: str) -> None:
        web = http.client.HTTPConnection(address)
        web.request("GET", "/schema.json")
        self.schema = json.load(web.getresponse())
        web.close()
        self.link = WebSocket(web.host, web.port)
        self.rest, self.frames, self.last, self.beat = b"", 0, 0, time.time()
        self.things: dict[int, Thing] = {}  # by alias
        self.grids: dict[bytes, Grid] = {}  # by parent
        self.mine: int | None = None  # the alias of the avatar
        self.send(HELLO, "", bytes.fromhex(self.schema["hash"]), "python", False)
        self.wait(WELCOME)

    def number(self, kind: str, name: str) -> int:
        return next(f["n"] for c in self.schema["classes"] if c["name"] == kind for f in c["fields"] if f["name"] == name)

    def send(self, kind: int, *members: Any) -> None:
        self.link.send(pack([kind, *members]))

    def hear(self) -> list[Any]:
        """The next frame, after it has been applied to the world."""
        while True:
            try:
                frame, end = unpack(self.rest)
                break
            except (IndexError, struct.error):
                self.rest += self.link.receive()
        self.rest = self.rest[end:]
        self.frames += 1
        if time.time() - self.beat > 1:
            self.beat = time.time()
            self.send(HEARTBEAT, self.frames)
        self.apply(*frame)
        return frame

    def apply(self, kind: int, *members: Any) -> None:
        if kind == EJECT:
            raise EOFError(f"ejected: reason {members[0]}: {members[1]}")
        elif kind == SCHEMA:
            raise EOFError("the schema has just changed: try again")
        elif kind == GROUND:
            parent, grid = members[:2]
            self.grids.pop(parent, None)
            if grid:
                self.grids[parent] = Grid(*grid)
        elif kind in COMES:
            alias, _, number = members[:3]
            thing = self.things.setdefault(alias, Thing(self.schema["classes"][number]))
            thing.reasons.add(COMES[kind])
            if kind != DECLARE:
                thing.location = members[3]
                thing.update(members[7 if kind == ENTER else 6])
            if kind == ENTER_OWNER and thing.kind["name"] == "Avatar":
                self.mine = alias
        elif kind in (*GOES, LOCATION, UPDATE, UPDATES, LATEST, VALUES) and members[0] in self.things:
            self.change(kind, *members)

    def change(self, kind: int, alias: int, *members: Any) -> None:
        thing = self.things[alias]
        if kind in GOES:
            thing.reasons.discard(GOES[kind])
            if not thing.reasons:
                del self.things[alias]
        elif kind == LOCATION:
            thing.location = members[0]
        elif kind == UPDATE:
            thing.update({members[0]: members[1]})
        elif kind == UPDATES:
            thing.update(members[0])
        elif kind == LATEST:  # a WebSocket keeps the order, so the serial is not needed
            thing.update({members[1]: members[2]})
        elif kind == VALUES:
            thing.update(members[1])

    def wait(self, kind: int, context: int | None = None) -> list[Any]:
        while True:
            frame = self.hear()
            if frame[0] == REFUSED and frame[1] == context:
                raise PermissionError(f"refused with code {frame[4]}: {frame[5]}")
            if frame[0] == kind and context in (None, frame[1]):
                return frame

    def ask(self, kind: int, answer: int, *members: Any) -> list[Any]:
        """Sends a request, and waits for its answer."""
        self.last += 1
        self.send(kind, self.last, *members)
        return self.wait(answer, self.last)

    def call(self, dog: str, name: str, *args: Any) -> Any:
        """Calls an UberDOG; the arguments of all that are called here are structs."""
        ref = next(-int(id[1:]) for id, kind in self.schema["uberdogs"].items() if kind == dog)
        code, text, result = self.ask(CALL, REPLY, ref, self.number(dog, name), 10000, list(args))[2:5]
        if code:
            raise PermissionError(f"{dog}.{name}: code {code}: {text}")
        return result

    def set(self, name: str, value: Any) -> None:
        self.ask(SET, DONE, self.mine, {self.number("Avatar", name): value})

    def step(self, x: float, y: float) -> int:
        """Sets the avatar's position, by a move if it has left its cell. Returns its zone."""
        me, position = self.things[self.mine], [x, y, time.time_ns() // 1000]
        parent, zone = me.location
        to = self.grids[parent].next_zone(zone, x, y)
        if to == zone:
            self.set("Pos", position)
        else:
            self.ask(MOVE, DONE, self.mine, [parent, to], {self.number("Avatar", "Pos"): position})
            me.location = [parent, to]  # the server does not tell the mover
        return to


def main(address: str, name: str) -> None:
    client = Client(address)
    password = f"password of {name}"
    try:
        client.call("Auth", "SignUp", name, password)
    except PermissionError:  # the account is there already
        client.call("Auth", "SignIn", name, password)
    _, street, _, (x, y, _), gold = client.call("Realm", "Enter", name)
    while client.mine is None:
        client.hear()
    client.ask(FOLLOW, INTEREST_DONE, 1, client.mine, 0)
    # repr escapes control codes in what other players wrote.
    names = [repr(thing.values["Name"])[1:-1] for thing in client.things.values() if thing.kind["name"] == "Avatar"]
    print(f"{name} has {gold} gold and sees {len(client.things)} objects; avatars: {', '.join(sorted(names))}", flush=True)
    grid = client.grids[street]
    end = int(grid.cols * grid.cell / 2) - 1
    for at in range(int(x), -end, -2):  # to the west end
        client.step(float(at), y)
        time.sleep(0.01)
    zones = set()
    for at in range(-end, end + 1, 2):
        zones.add(client.step(float(at), y))
        time.sleep(0.01)
    client.set("Say", "hello from Python")
    print(f"{name} has walked from {-end} to {at}, through {len(zones)} zones", flush=True)
    client.send(DISCONNECT)


if __name__ == "__main__":
    main(*sys.argv[1:3])
