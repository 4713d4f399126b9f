"""Walks the street of `otpd demo` in Panda3D, with the arrow keys.

    otpd demo                            # prints: clients [127.0.0.1:40123]
    python walk.py 127.0.0.1:40123 ralph [PIN]

docs/games/python.md explains the client.
"""

import math
import sys
import time
from typing import Any

import otpd
from direct.actor.Actor import Actor
from direct.showbase.ShowBase import ShowBase
from panda3d.core import CardMaker, ClockObject, NodePath, TextNode, Vec3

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


def point(pos: dict[str, float]) -> Vec3:
    return Vec3(pos["X"], pos["Y"], 0)


def stride(node: NodePath, target: Vec3) -> None:
    """Moves an avatar, which faces the way that it goes."""
    way = target - node.get_pos()
    node.set_pos(target)

    actor = node.get_python_tag("actor")
    walks = way.length() > 0.001
    actor.set_play_rate(4 if walks else 0, "walk")
    if walks:
        actor.set_h(math.degrees(math.atan2(way.x, -way.y)))


class Game:
    """Draws the world, and moves the player's avatar."""

    def __init__(self, address: str, name: str, pin: str = "") -> None:
        self.base = ShowBase()
        self.base.disable_mouse()
        self.base.set_background_color(0.6, 0.75, 0.9)
        card = CardMaker("ground")
        card.set_frame(-100, 100, -100, 100)
        ground = self.base.render.attach_new_node(card.generate())
        ground.set_p(-90)
        ground.set_color(0.35, 0.5, 0.3)
        self.nodes: dict[int, NodePath] = {}  # of avatars, by the timeline's keys
        self.pressed: set[str] = set()
        for key in KEYS:
            self.base.accept(key, self.pressed.add, [key])
            self.base.accept(key + "-up", self.pressed.discard, [key])

        self.name = name
        self.street = ""
        self.me: otpd.Object | None = None
        self.place = Vec3()  # of the avatar, which is sent less often than it changes
        self.unsent = False
        self.props: dict[str, NodePath] = {}

        self.client = otpd.Client(address, pin=pin, login=self.login)
        for kind in BOXES:
            self.client.on_enter(kind, self.add_prop)
            self.client.on_leave(kind, self.remove_prop)
        self.client.on("Avatar", "Pos", self.moved)
        self.base.task_mgr.add(self.frame, "frame")
        self.base.task_mgr.do_method_later(0.1, self.report, "report")

    async def login(self, client: otpd.Client) -> None:
        """Runs at the start of each session, so also after a restart of the server."""
        credentials = {"Name": self.name, "Password": f"password of {self.name}"}
        try:
            await client.uberdog("Auth").call("SignUp", credentials)
        except otpd.Error:  # the account exists
            await client.uberdog("Auth").call("SignIn", credentials)

        arrival = await client.uberdog("Realm").call("Enter", {"Name": self.name})
        self.street = arrival["Parent"]
        me = await client.own("Avatar")
        await client.follow(me)

        self.me = me
        self.moved(me, arrival["Pos"])
        self.unsent = True

    def moved(self, avatar: otpd.Object, pos: dict[str, float]) -> None:
        """Takes the server's word on where the own avatar is."""
        if avatar.owned:
            self.place = point(pos)

    def add_prop(self, prop: otpd.Object) -> None:
        if prop.parent == self.street:
            self.props[prop.id] = self.make(prop)
            self.props[prop.id].set_pos(point(prop["Pos"]))

    def remove_prop(self, prop: otpd.Object) -> None:
        if prop.id in self.props:
            self.props.pop(prop.id).remove_node()

    def frame(self, task: Any) -> Any:
        self.client.poll()
        self.walk(min(ClockObject.get_global_clock().dt, 0.1))
        self.draw()
        return task.cont

    def walk(self, dt: float) -> None:
        dx, dy = (sum(KEYS[key][axis] for key in self.pressed) for axis in (0, 1))
        if (dx or dy) and self.client.connected:
            step = SPEED * dt / math.hypot(dx, dy)
            self.place.x = max(-EDGE, min(EDGE, self.place.x + dx * step))
            self.place.y = max(-EDGE, min(EDGE, self.place.y + dy * step))
            self.unsent = True

    def report(self, task: Any) -> Any:
        """Sends the position, at most ten times a second. The library moves the avatar from zone to zone."""
        if self.unsent and self.me and self.me.owned:
            self.unsent = False
            self.me.set(Pos={"X": self.place.x, "Y": self.place.y, "At": time.time_ns() // 1000})
        return task.again

    def draw(self) -> None:
        self.client.timeline.advance()
        before, self.nodes = self.nodes, {}
        for drawn in self.client.timeline.draw("Avatar"):
            if self.me and drawn.object and drawn.parent == self.street:
                node = self.nodes[drawn.key] = before.pop(drawn.key, None) or self.make(drawn.object)
                stride(node, self.place if drawn.object.owned else point(drawn.position))

        for node in before.values():
            node.get_python_tag("actor").cleanup()
            node.clear_python_tag("actor")
            node.remove_node()

        self.base.camera.set_pos(self.place + Vec3(0, -45, 28))
        self.base.camera.look_at(*self.place)

    def make(self, thing: otpd.Object) -> NodePath:
        node = self.base.render.attach_new_node(thing.class_name)
        colour, width, height = BOXES.get(thing.class_name, ((1, 1, 1, 1), 1.0, 2.5))
        if thing.class_name == "Avatar":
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
    if len(sys.argv) not in (3, 4):
        sys.exit(__doc__)
    try:
        Game(*sys.argv[1:]).base.run()
    except (otpd.Error, OSError) as error:
        sys.exit(str(error))
