"""Paces up and down in examples/arena, and prints what it would draw: python arena.py 127.0.0.1:7198"""

import itertools
import sys
import time
from typing import Any

import otpd

token = ""  # save it, and the player keeps the fighter
predictor: otpd.Predictor | None = None


def step(body: dict[str, Any], stick: dict[str, Any]) -> dict[str, Any]:
    """The server's step, along X."""
    return {"X": max(-15, min(body["X"] + stick["X"] * 5 / 30, 15))}


async def login(client: otpd.Client) -> None:
    global token, predictor
    guest = await client.uberdog("Auth").call("Guest", {"Secret": token})
    token = guest["Token"]["Secret"]

    me = await client.own("Fighter")
    await client.follow(me)
    predictor = client.predict(me, step)
    print("logged in as", me.id)


with otpd.Client(sys.argv[1], login=login) as client:
    client.on_connected(lambda connected: print(f"connected by {client.carrier}" if connected else "reconnecting"))
    client.on("Fighter", "Wounds", lambda fighter, wounds: print(fighter, "has", wounds, "wounds"))

    for frame in itertools.count():  # your engine's loop
        client.poll()
        if predictor:
            for _ in predictor.due():
                predictor.input({"X": 1 if frame % 240 < 120 else -1})

        client.timeline.advance()
        for drawn in client.timeline.draw("Fighter"):
            if drawn.object and frame % 30 == 0:
                print(f"Fighter {drawn.object.id} at {drawn.position['X']:.2f}", flush=True)
        time.sleep(1 / 60)
