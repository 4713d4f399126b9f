"""Walks the street of `otpd demo` in Panda3D, with the arrow keys.

    otpd demo                            # prints: JSON lines: 127.0.0.1:40123
    python walk.py 127.0.0.1:40123 ralph

The whole client is the class World, which needs only a socket and JSON. docs/games/writing-a-client.md explains the messages.
"""

import json
import math
import socket
import sys
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from direct.actor.Actor import Actor
from direct.showbase.ShowBase import ShowBase
from panda3d.core import CardMaker, ClockObject, NodePath, TextNode, Vec3

Json = dict[str, Any]


class ServerError(Exception):
    """A request was refused, or the session has ended."""


@dataclass
class Thing:
    """An object of the world."""

    kind: str
    location: str = ""  # "parent/zone"
    values: Json = field(default_factory=dict)
    reasons: set[str] = field(default_factory=set)  # it is kept while it is seen or owned


class World:
    """A session, over JSON lines."""

    def __init__(self, address: str) -> None:
        host, _, port = address.rpartition(":")
        self.socket = socket.create_connection((host.strip("[]"), int(port)), timeout=10)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.things: dict[str, Thing] = {}
        self.rest = b""
        self.last_id = 0
        self.answers: dict[int, Json] = {}

    def send(self, method: str, message: object, request: int | None = None) -> None:
        line = {"method": method, "message": message} | ({"id": request} if request else {})
        self.socket.settimeout(10)
        self.socket.sendall(json.dumps(line).encode() + b"\n")

    def call(self, method: str, message: object) -> Any:
        """Sends a request, and waits for its answer."""
        self.last_id += 1
        self.send(method, message, self.last_id)
        self.wait(lambda: self.last_id in self.answers)
        answer = self.answers.pop(self.last_id)
        if "error" in answer:
            raise ServerError(f"{method}: {answer['error']['text']}")
        return answer.get("message")

    def wait(self, done: Callable[[], bool]) -> None:
        self.socket.settimeout(15)
        while not done():
            self.receive()

    def poll(self) -> None:
        """Applies what has arrived. Call it once a frame."""
        self.socket.settimeout(0)
        try:
            while True:
                self.receive()
        except BlockingIOError:
            pass

    def receive(self) -> None:
        data = self.socket.recv(1 << 16)
        if not data:
            raise ServerError("the server has closed the connection")
        *lines, self.rest = (self.rest + data).split(b"\n")
        for line in lines:
            self.apply(json.loads(line))

    def apply(self, line: Json) -> None:
        if "id" in line:
            self.answers[line["id"]] = line
            return
        method, message = line.get("method"), line.get("message", {})
        if method == "Eject":
            raise ServerError(f"ejected with reason {message['reason']}: {message.get('text')}")
        if method in ("Enter", "EnterOwner"):
            self.things.setdefault(message["do"], Thing(message["class"])).reasons.add(method)
        thing = self.things.get(message.get("do", ""))
        if thing is None:
            return
        thing.location = message.get("location", thing.location)
        thing.values.update(message.get("fields", {}))  # a refused set has the server's values, too
        if method in ("Leave", "LeaveOwner"):
            thing.reasons.discard(method.replace("Leave", "Enter"))
            if not thing.reasons:
                del self.things[message["do"]]


SPEED = 12.0  # metres a second
EDGE = 99.0  # the street ends at 100 m
KEYS = {"arrow_left": (-1, 0), "arrow_right": (1, 0), "arrow_up": (0, 1), "arrow_down": (0, -1)}
# The colour, width and height of what is not an avatar.
BOXES = {
    "Tavern": ((0.65, 0.35, 0.25, 1), 6.0, 5.0),
    "Lamp": ((1, 0.9, 0.4, 1), 0.3, 4.0),
    "Keg": ((0.5, 0.3, 0.1, 1), 1.0, 1.2),
    "Bell": ((0.9, 0.7, 0.2, 1), 0.6, 2.0),
}


class Game:
    """Draws the world, and moves the player's avatar."""

    def __init__(self, address: str, name: str) -> None:
        self.base = ShowBase()
        self.base.disable_mouse()
        self.base.set_background_color(0.6, 0.75, 0.9)
        card = CardMaker("ground")
        card.set_frame(-100, 100, -100, 100)
        ground = self.base.render.attach_new_node(card.generate())
        ground.set_p(-90)
        ground.set_color(0.35, 0.5, 0.3)
        self.nodes: dict[str, NodePath] = {}
        self.pressed: set[str] = set()
        for key in KEYS:
            self.base.accept(key, self.pressed.add, [key])
            self.base.accept(key + "-up", self.pressed.discard, [key])

        self.world = World(address)
        login = {"Name": name, "Password": f"password of {name}"}
        try:
            self.world.call("Auth.SignUp", login)
        except ServerError:  # the account exists
            self.world.call("Auth.SignIn", login)
        arrival = self.world.call("Realm.Enter", {"Name": name})
        self.me: str = arrival["Avatar"]
        self.street: str = arrival["Parent"]
        self.world.wait(lambda: self.me in self.world.things)
        self.world.things[self.me].values["Pos"] = arrival["Pos"]
        self.world.call("Follow", {"handle": 1, "do": self.me})  # the server then moves it from zone to zone
        self.unsent = False
        self.base.task_mgr.add(self.frame, "frame")
        self.base.task_mgr.do_method_later(0.1, self.report, "report")

    def frame(self, task: Any) -> Any:
        dt = min(ClockObject.get_global_clock().dt, 0.1)
        self.world.poll()
        self.walk(dt)
        self.draw(dt)
        return task.cont

    def walk(self, dt: float) -> None:
        dx, dy = (sum(KEYS[key][axis] for key in self.pressed) for axis in (0, 1))
        if dx or dy:
            pos = self.world.things[self.me].values["Pos"]
            step = SPEED * dt / math.hypot(dx, dy)
            pos["X"] = max(-EDGE, min(EDGE, pos["X"] + dx * step))
            pos["Y"] = max(-EDGE, min(EDGE, pos["Y"] + dy * step))
            self.unsent = True

    def report(self, task: Any) -> Any:
        """Sends the position, at most ten times a second."""
        if self.unsent:
            self.unsent = False
            self.world.send(f"{self.me}.Pos", self.world.things[self.me].values["Pos"] | {"At": time.time_ns() // 1000})
        return task.again

    def draw(self, dt: float) -> None:
        shown = {do: t for do, t in self.world.things.items() if "Pos" in t.values and t.location.startswith(self.street + "/")}
        for do in self.nodes.keys() - shown.keys():
            node = self.nodes.pop(do)
            if actor := node.get_python_tag("actor"):
                actor.cleanup()
                node.clear_python_tag("actor")
            node.remove_node()
        for do, thing in shown.items():
            target = Vec3(thing.values["Pos"]["X"], thing.values["Pos"]["Y"], 0)
            if do not in self.nodes:
                self.nodes[do] = self.make(thing)
                self.nodes[do].set_pos(target)
            node = self.nodes[do]
            way = target - node.get_pos()
            node.set_pos(node.get_pos() + way * min(1.0, 10 * dt))  # positions come less often than frames
            if actor := node.get_python_tag("actor"):
                walks = way.length() > 0.1
                actor.set_play_rate(4 if walks else 0, "walk")
                if walks:
                    actor.set_h(math.degrees(math.atan2(way.x, -way.y)))
        if self.me in self.nodes:
            self.base.camera.set_pos(self.nodes[self.me].get_pos() + Vec3(0, -45, 28))
            self.base.camera.look_at(self.nodes[self.me])

    def make(self, thing: Thing) -> NodePath:
        node = self.base.render.attach_new_node(thing.kind)
        colour, width, height = BOXES.get(thing.kind, ((1, 1, 1, 1), 1.0, 2.5))
        if thing.kind == "Avatar":
            model = Actor("models/panda-model", {"walk": "models/panda-walk4"})
            model.set_scale(0.003)
            model.loop("walk")
            node.set_python_tag("actor", model)
        else:
            model = self.base.loader.load_model("models/box")
            model.set_texture_off(1)
            model.set_color(colour)
            model.set_scale(width, width, height)
            model.set_pos(-width / 2, -width / 2, 0)
        model.reparent_to(node)
        text = TextNode("name")
        text.text = "".join(c for c in thing.values.get("Name", "") if c.isprintable())  # \1 and \5 would be markup
        text.align = TextNode.A_center
        label = node.attach_new_node(text)
        label.set_z(height + 0.5)
        label.set_billboard_point_eye()
        return node


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    try:
        Game(sys.argv[1], sys.argv[2]).base.run()
    except (ServerError, OSError) as error:
        sys.exit(str(error))
