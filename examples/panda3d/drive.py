"""Plays walk.py without a window, for the tests: python drive.py ADDRESS PICTURE.png"""

import sys
import time
from collections.abc import Callable

from panda3d.core import Filename, PNMImage, load_prc_file_data

from walk import Game

load_prc_file_data("", "load-display p3tinydisplay\nwindow-type offscreen\naudio-library-name null\nwin-size 800 450")
game = Game(sys.argv[1], "ralph")


def play_until(done: Callable[[], bool]) -> None:
    while not done():
        game.base.task_mgr.step()
        time.sleep(0.01)


def others() -> list[int]:
    return [d.key for d in game.client.timeline.draw() if d.key in game.nodes and d.object is not game.me]


def count_colours() -> int:
    image = PNMImage()
    game.base.graphics_engine.render_frame()
    game.base.win.get_screenshot(image)
    image.write(Filename.from_os_specific(sys.argv[2]))
    return len({tuple(image.get_xel_val(x, y)) for x in range(0, 800, 2) for y in range(0, 450, 2)})


play_until(lambda: game.client.ready.done)
assert game.me
me = game.me
print("plays by", game.client.carrier, flush=True)

first = me.zone
key = "arrow_left" if game.place.x > 0 else "arrow_right"
game.base.messenger.send(key)
play_until(lambda: me.zone != first)
game.base.messenger.send(key + "-up")
play_until(lambda: not game.unsent)
print(f"has walked into another zone, to x={me.values['Pos']['X']:.2f}", flush=True)

play_until(lambda: bool(others()))
other = others()[0]
began = game.nodes[other].get_pos()
play_until(lambda: other not in game.nodes or (game.nodes[other].get_pos() - began).length() > 1)
print(f"has seen another avatar move, and has drawn {count_colours()} colours", flush=True)
play_until(lambda: not game.client.connected)
print("is reconnecting", flush=True)
