"""Draws the herd for BenchmarkClients. The argument is the address."""

import itertools
import sys
import time

import otpd


async def login(client: otpd.Client) -> None:
    await client.uberdog("Gate").call("Enter", True)
    await client.open("#2", 1)


with otpd.Client(sys.argv[1], login=login) as client:
    for frame in itertools.count(1):
        before = client.timeline.now
        while client.timeline.now == before:  # only a frame that the library has computed counts
            time.sleep(-time.monotonic() % (1 / 60))
            client.poll()
            client.timeline.advance()

        herd = client.timeline.draw("Sheep")
        total = sum(drawn.position["X"] + drawn.position["Y"] for drawn in herd)
        if frame % 60 == 0:
            print("draws", len(herd), "at", total, flush=True)
