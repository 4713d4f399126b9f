"""The driver for otpd conform: python driver.py GAME.DC"""

import contextlib
import os
import queue
import sys
import threading
import traceback
from functools import partial
from pathlib import Path

import otpd
from websocket import WebSocket

ABILITIES = ["udp", "cancel", "patient", "send-rate", "visit", "timeline", "timing", "rest"]
FIELDS = {"Avatar": "Name Mood Level Motto Gold", "Bell": "Rings Note Height Pitch Volume Swing", "Gong": "Size"}
EVENTS = {"Avatar": "Say Whisper", "Bell": "Ring", "Board": "News"}


def describe(error):
    return {"text": str(error)} | {name: getattr(error, name, 0) for name in ("code", "reason", "until")}


class Driver:
    """Plays one scenario."""

    def __init__(self):
        self.suite = WebSocket(os.environ["OTPD_CONFORM"])
        self.commands = []
        self.client = None
        self.playing = False
        self.fail_login = False
        self.interests = {}
        self.calls = []
        self.predictor = None
        self.corrections = []

    def play(self):
        """Returns whether another scenario follows."""
        self.suite.send({"can": ABILITIES})
        while True:
            with contextlib.suppress(queue.Empty):
                command = self.suite.messages.get(timeout=0.002 if self.client or self.commands else None)
                if not command or command["do"] == "exit":
                    break
                self.commands.append(self.answer(command))
            self.frame()

        self.suite.send = lambda _: None
        if self.client:
            self.client.close()
        with contextlib.suppress(OSError):
            self.suite.close()
        return not command

    def frame(self):
        try:
            if self.client:
                self.client.poll()
        except otpd.Closed as error:
            if self.playing:
                self.suite.send({"saw": "closed", "error": describe(error)})
            self.playing = False

        for command in list(self.commands):
            try:
                command.send(None)
            except StopIteration:
                self.commands.remove(command)

    async def answer(self, c):
        if c["do"] in ("smooth", "playback"):  # there is no smoother, and the timeline's core is the suite's own
            self.suite.send({"n": c["n"], "skip": True})
            return

        try:
            self.suite.send({"n": c["n"], "ok": await self.carry_out(c)})
        except otpd.Error as error:
            self.suite.send({"n": c["n"], "error": describe(error)})

    async def carry_out(self, c):
        client = self.client
        subject = client and "id" in c and (client.objects.get(c["id"]) or client.uberdog(c["id"]))
        match c["do"]:
            case "connect":
                await self.connect(c)
            case "fail-login":
                self.fail_login = True
            case "disconnect":
                client.close()
            case "view":
                return [self.show(found) for found in client.objects.values()] if client else []
            case "open":
                self.interests[c["interest"]] = client.open(c["parent"], *c["zones"])
                await self.interests[c["interest"]]
            case "follow":
                self.interests[c["interest"]] = client.follow(subject, c["outer"])
                await self.interests[c["interest"]]
            case "alter":
                await self.interests[c["interest"]].alter(c["parent"], *c["zones"])
            case "close":
                await self.interests[c["interest"]].close()
            case "set":
                await subject.set(**c["values"])
            case "move":
                await subject.move(c["parent"], c["zone"], **c["values"])
            case "send":
                await subject.send(c["field"], c["value"])
            case "allow":
                await subject.allow(c["field"])
            case "call":
                self.calls.append(subject.call(c["field"], c["value"], timeout=c.get("timeout", 0) / 1000))
                return await self.calls[-1]
            case "cancel":
                for call in self.calls:
                    call.cancel()
            case "drawn":
                return await self.drawn(c["advance"])
            case "shoot":
                await self.shoot(subject, c.get("arrows") or 1)
            case _:
                return await self.steer(subject, c)

    async def connect(self, c):
        self.client = otpd.Client(
            ",".join(c["addresses"]),
            pin=c["pin"],
            version=c["version"],
            schema=Path(sys.argv[1]).read_text(encoding="utf-8"),
            carrier="" if c["any"] else "quic",
            login=self.login if c["login"] else None,
        )
        self.listen(self.client)
        await self.client.ready
        self.playing = True

    async def login(self, client):
        if self.fail_login:
            self.fail_login = False
            raise ConnectionRefusedError()
        await client.uberdog("Gate").call("Login", "ann", timeout=60)
        self.suite.send({"saw": "login"})

    def listen(self, client):
        client.on_error(self.failed)
        client.on_connected(lambda value: self.suite.send({"saw": "connected", "value": value}))
        for name in "Avatar", "Bell":
            client.on_enter(name, partial(self.saw, "enter", ""))
            client.on_leave(name, lambda left: self.saw("delete" if left.deleted else "leave", "", left))

        for saw, classes in ("field", FIELDS), ("event", EVENTS):
            for name, fields in classes.items():
                for field in fields.split():
                    client.on(name, field, partial(self.saw, saw, field))
        for field in "Items", "Log", "Slots", "Notes":
            client.on_entry("Chest", field, partial(self.saw_entry, field))

        client.on("Avatar", "Ask", self.ask)
        client.on("Archer", "Shout", lambda *shout: client.timeline.later(partial(self.saw, "event", "Shout", *shout)))

    def saw(self, what, field, subject, value=None):
        self.suite.send({"saw": what, "id": subject.id.replace("Board", "#3"), "field": field, "value": value})

    def saw_entry(self, field, chest, entry):
        members = {name: value for name, value in vars(entry).items() if value is not None}
        self.suite.send({"saw": "entry", "id": chest.id, "field": field} | members)

    def ask(self, avatar, text):
        self.saw("event", "Ask", avatar, text)
        if text == "fail":
            raise otpd.Error("the player says no")
        return text + "!"

    def failed(self, error):
        if not isinstance(error, otpd.Error):
            crash(error)
        self.suite.send({"saw": "refused", "value": error.code})

    def show(self, found):
        members = {name: getattr(found, name) for name in ("id", "parent", "zone", "owned", "values")}
        return members | {"class": found.class_name}

    async def steer(self, kart, c):
        match c["do"]:
            case "predict":
                self.predictor = self.client.predict(kart, drive, send_rate=c.get("rate", 0))
                self.corrections = []
                self.predictor.on_corrected(lambda *values: self.corrections.append(values))
            case "input":
                for pedal in c["inputs"]:
                    await self.predictor.input(pedal)
            case "frame":
                list(self.predictor.due())
            case "due":
                return len([self.predictor.input({}) for _ in self.predictor.due()])
        return {"X": self.predictor.value["X"], "used": kart["Ride"]["Input"], "corrections": len(self.corrections)}

    async def shoot(self, archer, arrows):
        if not self.predictor:
            self.predictor = self.client.predict(archer, lambda stance, _: stance)
            self.predictor.ease = 3600

        await self.predictor.input({}, *(otpd.Flight("Arrow", [{"X": -1 - i}] * 2) for i in range(arrows)))

    async def drawn(self, advance):
        timeline = self.client.timeline
        if advance:
            timeline.advance()
            await self.client.session()  # is answered after the frame
        else:
            await self.client._ask({"do": "draw", "still": True}, timeline._show)

        return [
            {"parent": d.parent, "X": d.position["X"]} | ({"id": d.object.id} if d.object else {})
            for d in timeline.draw("Archer") + timeline.draw("Arrow")
        ]


def drive(ride, pedal):
    return {"X": ride["X"] + pedal["X"] / 10}


def crash(error):
    traceback.print_exception(error)
    os._exit(1)


def play_all():
    while Driver().play():
        pass


if __name__ == "__main__":
    threading.excepthook = lambda failure: crash(failure.exc_value)
    threads = [threading.Thread(target=play_all) for _ in range(8)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
