"""What the conformance suite does not ask. OTPD_ARENA is the address of a running examples/arena."""

import asyncio
import os
import signal
import subprocess
import sys
import unittest
from datetime import datetime, timedelta, timezone

import otpd
from otpd._library import plain
from otpd._schema import between, decoded, rounded

ARENA = os.environ["OTPD_ARENA"]


async def enter(client):
    await client.uberdog("Auth").call("Guest")
    await client.follow(await client.own("Fighter"))


def step(body, stick):
    return {"X": body["X"] + stick["X"] * 5 / 30}


class ClientTest(unittest.TestCase):
    def connect(self, login=enter, **options):
        self.errors = []
        client = otpd.Client(ARENA, login=login, **options)
        client.on_error(self.errors.append)
        self.addCleanup(client.close)
        return client

    def play(self):
        client = self.connect()
        client.wait(client.ready)
        return client, client.wait(client.own("Fighter"))

    def frame(self, client):
        client.timeline.advance()
        client.wait(client.session())  # is answered after the frame

    def test_a_failing_handler_silences_no_other(self):
        client, seen = self.connect(), []
        client.on_enter("Golem", lambda _: 1 / 0)
        client.on_enter("Golem", lambda _: client.poll())
        client.on_enter("Golem", seen.append)()
        client.on_enter("Golem", seen.append)
        client.wait(client.ready)
        client.on_enter("Golem", seen.append)

        self.assertEqual(["Golem"] * 2, [golem.class_name for golem in seen])
        self.assertEqual([ZeroDivisionError, RuntimeError], [type(error) for error in self.errors])

    def test_misspelt_handlers_are_reported(self):
        client = self.connect()
        client.on("Fighter", "Wuonds", print)
        client.wait(client.ready)
        client.on_enter("Figther", print)
        self.assertRegex(str(self.errors), "Wuonds.*Figther")
        self.assertRaisesRegex(ValueError, "Gloem", client.all, "Gloem")
        self.assertRaisesRegex(ValueError, "Gloem", client.timeline.draw, "Gloem")

    def test_a_write_shows_until_it_is_refused(self):
        client, me = self.play()
        me.set(Body={"X": 9})
        self.assertEqual((9, 0), (me["Body"]["X"], me["Body"]["Y"]))

        client.wait(client.until(lambda: self.errors))
        self.assertEqual((11, 0), (self.errors[0].code, me["Body"]["X"]))

    def test_a_mistake_in_the_login_is_the_cause_of_the_end(self):
        async def login(_):
            raise KeyError("token")

        client = self.connect(login)
        with self.assertRaisesRegex(otpd.Closed, "token") as ended:
            client.wait(client.ready)
        self.assertIsInstance(ended.exception.__cause__, KeyError)
        self.assertEqual(str(ended.exception), ended.exception.for_player)

    def test_a_wrong_option_is_named(self):
        client = self.connect(pin="abc")
        with self.assertRaisesRegex(otpd.Closed, "64 hex digits"):
            client.wait(client.ready)

    def test_close_in_a_handler_ends_everything_once(self):
        client, entered, left = self.connect(), [], []
        client.on_enter("Fighter", entered.append)
        client.on_leave("Fighter", left.append)
        client.on_enter("Golem", lambda _: client.close())

        with self.assertRaises(otpd.Closed):
            client.wait(client.own("Ferry"))
        self.assertCountEqual(entered, left)
        self.assertEqual([], self.errors)

    def test_a_right_step_is_never_corrected(self):
        client, me = self.play()
        predictor, corrections, shown = client.predict(me, step), [], []
        predictor.on_corrected(lambda *values: corrections.append(values))

        while me["Body"]["Input"] < 20:
            for _ in predictor.due():
                predictor.input({"X": 1})
            self.frame(client)
            shown += [d.position["X"] for d in client.timeline.draw("Fighter") if d.object is me]

        self.assertEqual([], corrections + self.errors)
        self.assertEqual(sorted(shown), shown)
        self.assertTrue(any(round(x * 1000) % 167 for x in shown), "it is drawn between its steps")

    def test_a_correction_is_eased(self):
        client, me = self.play()
        predictor = client.predict(me, lambda *_: {"X": 10})
        predictor.ease = 3600
        predictor.input({})
        predictor.input({})
        client.wait(client.until(lambda: me["Body"]["Input"] == 2))

        self.assertEqual(0, predictor.value["X"])
        self.assertGreater(predictor.shown["X"], 9)

    def test_a_launched_arrow_becomes_the_servers(self):
        client, me = self.play()
        predictor = client.predict(me, step)
        arrows, keys = [], set()
        client.on_leave("Arrow", arrows.append)
        self.frame(client)
        predictor.input({"Act": 2, "Aim": -1.5}, otpd.Flight("Arrow", [{}, {"X": 1.4, "Y": -20}]))

        while not arrows:
            self.frame(client)
            keys |= {arrow.key for arrow in client.timeline.draw("Arrow")}
        self.assertEqual(1, len(keys))

    def test_ctrl_c_waits_for_the_end_of_the_poll(self):
        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.default_int_handler))
        client, seen = self.connect(), []
        client.on_enter("Golem", lambda _: signal.raise_signal(signal.SIGINT))
        client.on_enter("Golem", seen.append)

        self.assertRaises(KeyboardInterrupt, client.wait, client.ready)
        client.wait(client.ready)
        self.assertEqual(1, len(seen))
        self.assertIs(signal.default_int_handler, signal.getsignal(signal.SIGINT))

    def test_asyncio_sleeps_while_it_waits(self):
        client, checks = self.connect(), []

        async def main():
            waiting = asyncio.ensure_future(client.until(lambda: checks.append(1) or client.ready.done))
            for _ in range(1000):
                await asyncio.sleep(0)
            self.assertLess(len(checks), 500)

            while not waiting.done():
                client.poll()
                await asyncio.sleep(0.01)
            await client.ready

        asyncio.run(main())

    def test_an_object_that_has_left_cannot_write_to_its_successor(self):
        client = self.connect(lambda client: client.uberdog("Auth").call("Guest"))
        me = client.wait(client.own("Fighter"))
        around = client.wait(client.follow(me))
        [golem] = client.all("Golem")
        client.wait(around.close())
        client.wait(client.follow(me))

        with self.assertRaisesRegex(otpd.Error, "has left"):
            client.wait(golem.set(Wounds=1))

    def test_an_error_that_the_game_reads_is_not_reported(self):
        client, me = self.play()
        request = me.set(Wounds=1)
        while not request._done:
            client.poll()

        self.assertRaises(otpd.Error, request.result)
        client.wait(client.session())
        self.assertEqual([], self.errors)

    def test_a_missing_library_is_explained(self):
        command = [sys.executable, "-c", "import otpd; otpd.Client('127.0.0.1:1')"]
        env = os.environ | {"OTPD_LIBRARY": "missing.so"}
        run = subprocess.run(command, env=env, capture_output=True, text=True, check=False)
        self.assertRegex(run.stderr, "cannot load .*missing.so.*set OTPD_LIBRARY")


class ValueTest(unittest.TestCase):
    def test_python_values_get_their_json_form(self):
        values = (b"\x0a", float("-inf"), timedelta(seconds=2), {"At": datetime(2030, 1, 2, tzinfo=timezone.utc)})
        self.assertEqual(["0x0a", "-Infinity", 2 * 10**9, {"At": "2030-01-02T00:00:00+00:00"}], plain(values))

    def test_numbers_and_bytes_are_never_strings(self):
        members = {"N": {"is": "bigint"}, "F": {"is": "float32"}, "B": {"is": "bytes"}, "S": {"is": "string"}}
        kind = {"is": "map", "of": {"is": "list", "of": {"is": "struct", "of": members}}}
        value = {"a": [{"N": str(2**60), "F": "Infinity", "B": "0x0a", "S": "12"}]}
        self.assertEqual({"a": [{"N": 2**60, "F": float("inf"), "B": b"\n", "S": "12"}]}, decoded(kind, value))

    def test_packed_floats_round_and_turn_as_on_the_server(self):
        tenths = {"is": "packed", "scale": 10}
        angle = {"is": "packed", "scale": 100, "mod": 360}
        self.assertEqual([0.3, -0.3], [rounded(tenths, x) for x in (0.25, -0.25)])
        self.assertEqual([270, 0], [rounded(angle, x) for x in (-90, 359.999)])
        self.assertEqual({"H": 10}, between({"of": {"H": angle}}, {"H": 350}, {"H": 30}, 0.5))


if __name__ == "__main__":
    unittest.main(verbosity=2)
