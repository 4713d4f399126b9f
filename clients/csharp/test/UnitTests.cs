#nullable enable
using Game;
using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Runtime.CompilerServices;
using System.Threading;
using System.Threading.Tasks;

namespace Otpd.Tests
{
    /// <summary>What the conformance suite cannot show. There is no test framework, because the tests need no registry.</summary>
    internal static class UnitTests
    {
        public static int Run()
        {
            Action[] tests =
            {
                DialerTests.FamiliesTakeTurns, DialerTests.SilentAddressIsOvertaken,
                HandlerTests.StaleHandlerSilencesNoOther, HandlerTests.AllEventsKeepTheirHandlersApart,
                HandlerTests.HandlerMayRemoveItself, HandlerTests.StaleOnErrorSilencesNoOther,
                TilesTests.VectorsHold,
                UpdatesAllocateNothing, FramesMayBeCutAnywhere, DamagedFramesNeverThrow, DamagedJsonIsRefused, SerialsWrapAround, SnapshotsUnsetFields,
                SessionMovesToAnotherDaemon, OnlyTheNewestPositionWaits, RefusedLatestValueIsUndone, LongFrameIsNoLostConnection, SilentServerIsLeft,
                HandlersMayThrowAndClose, FullServerIsAskedAgain, DeadAddressesAreSkipped, AddressesAreNormalized, ClockFollowsTheServer,
                PredictorKeepsItsRate, AwkwardClassesWork, ErrorsSayWhere, DrainingNamesTheNextServer, ForbiddenInterestIsDropped,
                LongFrameDoesNotFailConnect, UnknownOutcomeIsNoRefusal, SlowAddressIsNotGivenUp, LoginTests.WithoutItsContextItIsAsQuick,
                LoginTests.WithItsContextNothingOvertakesIt, HandshakeIsChecked, SearchTests.FormerHeirIsDialed, SearchTests.ClusterIsAskedForUntilItIsKnown,
                SmallTests.DifferencesAllocateNothing, SmallTests.StaleValueIsStillABase, SmallTests.MalformedRecordsEndTheSession,
                SmallTests.ProbeIsAnsweredAtOnce, RefusalNamesItsCode, PlayersReadOnlyWhatWasWrittenForThem,
                TimelineTests.FramesAllocateNothing, TimelineTests.PackedFloatsAreNotRounded,
                TimelineTests.ActionsSurroundTheFrames, TimelineTests.PollAdvancesForAGameThatDoesNot,
                TimelineTests.OwnWriteIsDrawnAtOnce, TimelineTests.OnlyAMissingSeenIsFilledIn,
                TimelineTests.PredictorSnapsWithoutATimeline,
                TimingTests.OnlyAClassWithRewindKeepsItsLead, TimingTests.FanKeepsItsPathsAndKeys,
                TimingTests.FanSurvivesObjectsThatNeverStep, TimingTests.ServerMayMakeMoreObjects,
                TimingTests.ShownObjectStaysWithItsKey, TimingTests.FlightMayThrow,
                TimingTests.LateTimelineGetsTheIntervals, TimingTests.OnlyEnterResetsTheInterval,
                TimingTests.GapsCountUnlessIntervalsAreComplete, TimingTests.IntervalCountsWithoutAPosition,
                TimingTests.QueuedStepsAreLeftOutOnce, TimingTests.TwoInputsAreNoFan,
                TimingTests.PackedPositionsHaveADistance,
            };
            tests = tests.Concat(CarrierTests.All).Concat(NativeTests.ForThisProcess()).ToArray();
            int failed = 0;
            foreach (var test in tests)
            {
                try
                {
                    test();
                }
                catch (Exception e)
                {
                    failed++;
                    Console.WriteLine($"FAIL  {test.Method.Name}: {e}");
                }
            }
            Console.WriteLine($"{tests.Length - failed} passed, {failed} failed");
            return failed == 0 ? 0 : 1;
        }

        public static void Check(bool holds, [CallerLineNumber] int line = 0) => Equal(true, holds, line);

        public static void Equal<T>(T want, T got, [CallerLineNumber] int line = 0)
        {
            if (!Equals(want, got)) throw new InvalidOperationException($"line {line}: got {got}, want {want}");
        }

        private static void SameFrames(IEnumerable<byte[]> got, byte[] want, [CallerLineNumber] int line = 0) =>
            Equal(BitConverter.ToString(want), string.Join(" ", got.Select(f => BitConverter.ToString(f))), line);

        public static string Thrown(Action action)
        {
            try
            {
                action();
            }
            catch (Exception e)
            {
                return e.Message;
            }
            return "nothing was thrown";
        }

        public static object[] List(params object[] elements) => elements;

        private static byte[] Run(params object[] values) => Script.Encode(values).AsSpan(1).ToArray();

        private static void UpdatesAllocateNothing()
        {
            using var s = new Script().Connect();
            var (me, other, bell, chest) = (s.Enter<Avatar>(1, owned: true), s.Enter<Avatar>(2), s.Enter<Bell>(3), s.Enter<Chest>(4));
            var smoother = new Smoother<AvatarPos>((a, _, _) => a);
            long heard = 0;
            other.Pos.Changed += (now, _) => smoother.Add(s.Client.Now, now);
            other.Pos.Changed += (_, _) => heard++;
            other.Moved += () => heard++;
            bell.Rings.Changed += (now, old) => heard += now - old;
            s.Say(Frame.Update, 4, chest.Items, Script.Fields(new string('a', 70), 1, "b", 0));
            const int Warm = 100, Rounds = 1100;
            var rounds = Enumerable.Range(1, Rounds).Select(i => new[]
            {
                Script.Encode(Frame.Latest, 2, 2 * i, other.Pos, List(1f, 2f)),
                Script.Encode(Frame.LatestBatch, other.Pos, Run(2, 2 * i + 1, List((float)i, 0f))),
                Script.Encode(Frame.Location, 2, List(DoId.WellKnown(2), 1 + i)),
                Script.Encode(Frame.Updates, 3, Script.Fields(bell.Rings, i, bell.Note, $"note {i}")),
                Script.Encode(Frame.Update, 4, chest.Items, Run(0, Script.Fields("b", i))),
                Script.Encode(Frame.LatestDone, 1, i, 0),
                Script.Encode(Frame.Acknowledged, 1 + i),
            }.SelectMany(frame => frame).ToArray()).ToArray();
            long before = 0;
            for (int i = 0; i < Rounds; i++)
            {
                if (i == Warm) before = GC.GetAllocatedBytesForCurrentThread();
                s.Links[0].Up.Clear();
                s.Now += 1;
                me.Pos.Set(new AvatarPos(i, 0));
                s.Deliver(rounds[i]);
                smoother.At(s.Client.Now);
            }
            Equal(0, GC.GetAllocatedBytesForCurrentThread() - before);
            Equal((4L * Rounds, (float)Rounds, $"note {Rounds}", Rounds), (heard, other.Pos.Value.X, bell.Note.Value, chest.Items.Value["b"]));
            Check(GC.GetAllocatedBytesForCurrentThread() > before); // reading those did allocate, so the counter works
        }

        private static byte[] SomeFrames(Script s, Bell like) => new[]
        {
            Script.Encode(s.Entry("Bell", 7, fields: Script.Fields(like.Note, new string('x', 300)))),
            Script.Encode(9999, "a frame of a later release", List(1.5f, new byte[300], -70_000)),
            Script.Encode(Frame.Updates, 7, Script.Fields(like.Rings, 70_000, 63, "a field of a later release"), "a member of a later release"),
            Script.Encode(Frame.Latest, 7, 1, like.Swing, -5),
        }.SelectMany(frame => frame).ToArray();

        private static void FramesMayBeCutAnywhere()
        {
            using var s = new Script().Connect();
            foreach (byte b in SomeFrames(s, s.Enter<Bell>(1))) s.Deliver(new[] { b });
            var bell = (Bell)s.Client.Find(DoId.WellKnown(107))!;
            Equal((300, 70_000, -5, 7), (bell.Note.Value.Length, bell.Rings.Value, bell.Swing.Value, bell.Height.Value));
        }

        private static void DamagedFramesNeverThrow()
        {
            var random = new Random(1);
            int closed = 0;
            for (int i = 0; i < 300; i++)
            {
                using var s = new Script().Connect();
                s.Client.Closed += _ => closed++;
                byte[] bytes = SomeFrames(s, s.Enter<Bell>(1));
                for (int n = 0; n < 3; n++) bytes[(bytes.Length + random.Next(-70, 70)) % bytes.Length] = (byte)random.Next(256);
                s.Deliver(bytes);
            }
            Check(closed > 0);
        }

        private static void DamagedJsonIsRefused()
        {
            const string Text = "{\"a\": [1, -2.5e3, true, null, {}], \"b\\n\": \"\\u00e9\\\"\"}";
            Equal((-2500.0, "é\""), (Json.Parse(Text)["a"]!.Items[1].Number, Json.Parse(Text)["b\n"]!.Text));
            for (int i = 0; i < Text.Length; i++)
            {
                Check(Thrown(() => Json.Parse(Text.Substring(0, i))).StartsWith("The JSON is invalid", StringComparison.Ordinal));
                foreach (char c in "{}[]\",:\\u0 ")
                {
                    try
                    {
                        Json.Parse(Text.Remove(i, 1).Insert(i, c.ToString()));
                    }
                    catch (InvalidDataException)
                    {
                        // Any other exception fails the test.
                    }
                }
            }
            Check(Thrown(() => Json.Parse(new string('[', 100_000))).StartsWith("The JSON is invalid", StringComparison.Ordinal));
        }

        private static void SerialsWrapAround()
        {
            using var s = new Script().Connect();
            var (a, b) = (s.Enter<Bell>(5, serial: 65535), s.Enter<Bell>(3, serial: 65530));
            s.Say(Frame.LatestBatch, a.Swing, Run(5, 0, 11, -1, 7, 99, -1, -8, 22));
            s.Say(Frame.Latest, 5, 65535, a.Swing, 33);
            Equal((11, 22), (a.Swing.Value, b.Swing.Value));
        }

        private static void SnapshotsUnsetFields()
        {
            using var s = new Script().Connect();
            var me = s.Enter<Avatar>(1, owned: true);
            s.Say(Frame.Updates, 1, Script.Fields(me.Mood, "calm", me.Gold, 5));
            s.Say(Frame.Values, 1, 0, Script.Fields(me.Level, 3));
            Equal(("", 3, 5L), (me.Mood.Value, me.Level.Value, me.Gold.Value));
            s.Say(Frame.EnterOwner, 1, me.Id, s.Entry("Avatar", 1)[3], List(DoId.WellKnown(2), 1), 0, List(1, 1, 1), Script.Fields());
            Equal((0, 0L), (me.Level.Value, me.Gold.Value));
        }

        private static void SessionMovesToAnotherDaemon()
        {
            using var s = new Script().Connect();
            var (a, b) = (s.Enter<Bell>(1), s.Enter<Bell>(2));
            s.Client.ConnectedChanged += _ => Check(false);
            a.Ring.Send("lost");
            s.Say(Frame.Moving, "127.0.0.2:5");
            s.Client.Poll();
            Equal("ws://127.0.0.2:5/", s.Links[^1].Url.ToString());
            SameFrames(s.Sent(Frame.Return), Script.Encode(Frame.Return, DoId.WellKnown(99), new byte[16], 4));
            s.Say(Frame.Returned, new byte[16], 1);
            SameFrames(s.Sent(Frame.Set), Script.Encode(Frame.Set, 1, 1, Script.Fields(a.Ring, "lost")));
            s.Say(Frame.Aliases, List(1, 2, 2, 1));
            s.Say(Frame.Update, 1, a.Rings, 9);
            Equal((0, 9, 1, 0), (a.Rings.Value, b.Rings.Value, s.Sent(Frame.AliasesTaken).Count, s.Errors.Count));
        }

        private static void DrainingNamesTheNextServer()
        {
            using var s = new Script();
            (DateTime? Until, string? To) heard = default;
            s.Client.Login = () => Task.CompletedTask;
            s.Client.Draining += (until, to) => heard = (until, to);
            s.Connect().Say(Frame.Draining, 5_000_000_000, "127.0.0.2:5");
            Equal((DateTime.UnixEpoch.AddSeconds(5), "127.0.0.2:5"), heard);
            s.Say(Frame.Eject, Reason.Shutdown, "");
            Equal(("ws://127.0.0.2:5/", 1), (s.Links[^1].Url.ToString(), s.Sent(Frame.Hello).Count));
        }

        private static void ForbiddenInterestIsDropped()
        {
            using var s = new Script();
            s.Client.Login = () => Task.CompletedTask;
            var opened = s.Connect().Client.Open(DoId.WellKnown(2), 7);
            s.Say(Frame.InterestDone, 1, 1, 0, "");
            int dropped = 0;
            Check(opened.IsCompletedSuccessfully);
            opened.Result.Dropped += why => dropped = why.Code;
            s.Say(Frame.Eject, Reason.Internal, "");
            s.Say(Frame.Welcome, DoId.WellKnown(98), new byte[32], 1, 90_000, 0);
            SameFrames(s.Sent(Frame.AddInterest), Script.Encode(Frame.AddInterest, Requests.Reopening + 2, 1, DoId.WellKnown(2), List(7)));
            s.Say(Frame.InterestDone, Requests.Reopening + 2, 1, Code.NoParent, "");
            s.Now += 500;
            s.Client.Poll();
            Equal((0, 2), (dropped, s.Sent(Frame.AddInterest).Count));
            s.Say(Frame.InterestDone, Requests.Reopening + 3, 1, Code.Denied, "");
            Equal(Code.Denied, dropped);
        }

        private static void OnlyTheNewestPositionWaits()
        {
            using var s = new Script().Connect();
            var me = s.Enter<Avatar>(1, owned: true);
            s.Links[0].Dispose();
            s.Client.Poll();
            for (int x = 1; x <= 2000; x++) me.Pos.Set(new AvatarPos(x, 0));
            s.Say(Frame.Returned, new byte[16], 1);
            SameFrames(s.Sent(Frame.SetLatest), Script.Encode(Frame.SetLatest, 1, 1, me.Pos, List(2000f, 0f)));
        }

        private static void RefusedLatestValueIsUndone()
        {
            using var s = new Script().Connect();
            var me = s.Enter<Avatar>(1, owned: true);
            me.Pos.Set(new AvatarPos(9, 9));
            s.Say(Frame.Refused, 0, 1, 1, Code.Place, "too far", null, Script.Fields(me.Pos, List(1f, 2f)), 4);
            Equal((1f, "Setting Avatar.Pos failed: too far"), (me.Pos.Value.X, s.Errors.Single().Message));
        }

        private static void LongFrameIsNoLostConnection()
        {
            using var s = new Script().Connect();
            s.Now += 20_000;
            s.Client.Poll();
            Equal((true, 1), (s.Client.Connected, s.Links.Count));
        }

        private static void SilentServerIsLeft()
        {
            using var s = new Script().Connect();
            ServerException? closed = null;
            s.Client.Closed += why => closed = why;
            var call = ((GameClient)s.Client).Board.Echo.Call("anybody?");
            for (; s.Now < 1500; s.Now += 50) s.Client.Poll();
            Equal((false, 2, 1), (s.Client.Connected, s.Links.Count, s.Sent(Frame.Return).Count));
            for (; s.Now < 60_000; s.Now += 50) s.Client.Poll();
            Check(closed == null);
            for (; s.Now < 70_000; s.Now += 50) s.Client.Poll();
            Check(closed != null && call.Exception!.InnerException is ServerException { OutcomeUnknown: true });
            Check(s.Links.All(link => link.State == ConnectionState.Closed));
        }

        private static void HandlersMayThrowAndClose()
        {
            using var s = new Script().Connect();
            var bell = s.Enter<Bell>(1);
            var heard = new List<string>();
            bell.Rings.Changed += (_, _) => s.Client.Poll();
            bell.Note.Changed += (_, _) => s.Client.Dispose();
            bell.Height.Changed += (_, _) => heard.Add("height");
            bell.Left += _ => heard.Add("left");
            var own = s.Client.Own<Avatar>();
            s.Say(Frame.Updates, 1, Script.Fields(bell.Rings, 1, bell.Note, "a", bell.Height, 2));
            Equal(("left", true, 1), (string.Join(" ", heard), own.IsFaulted, s.Sent(Frame.Disconnect).Count));
            Check(s.Errors.Single() is InvalidOperationException);
        }

        private static void LongFrameDoesNotFailConnect()
        {
            foreach (int longFrames in new[] { 1, 4 })
            {
                using var s = new Script();
                var connected = s.Client.Connect("127.0.0.1:1");
                for (int i = 0; i < longFrames; i++)
                {
                    s.Now += 12_000;
                    s.Client.Poll();
                    s.Say(Frame.Eject, Reason.Heartbeat, "no Hello within 10s");
                }
                if (!connected.IsCompleted) s.Say(Frame.Welcome, DoId.WellKnown(99), new byte[32], 1, 90_000, 0);
                Equal(longFrames == 1 ? (TaskStatus.RanToCompletion, 2) : (TaskStatus.Faulted, 4), (connected.Status, s.Links.Count));
            }
        }

        private static void UnknownOutcomeIsNoRefusal()
        {
            using var s = new Script().Connect();
            var bought = s.Enter<Avatar>(1, owned: true).Buy.Call(1);
            s.Say(Frame.Reply, 1, Code.Unknown, "", null);
            Equal("No answer came, so the outcome is unknown (code 18).", bought.Exception!.InnerException!.Message);
        }

        private static void RefusalNamesItsCode()
        {
            static string Refused(int code, string text)
            {
                using var s = new Script().Connect();
                var bought = s.Enter<Avatar>(1, owned: true).Buy.Call(1);
                s.Say(Frame.Reply, 1, code, text, null);
                return bought.Exception!.InnerException!.Message;
            }

            Equal("The server refused the request with code 35 (DBError).", Refused(35, ""));
            Equal("The server refused the request with code 99.", Refused(99, ""));
            Equal("too poor", Refused(22, "too poor"));
        }

        private static void PlayersReadOnlyWhatWasWrittenForThem()
        {
            static string Read(string text, int code, int reason) => new ServerException(text, code, reason).ForPlayer;

            Equal("You are playing in another window, or on another device.", new ServerException("", 0, 100).Message);
            Equal("The connection to the server was interrupted.", Read("session 1a2e", 0, 128));
            Equal("The server has ended your session (reason 501).", Read("", 0, 501));
            Equal("game over", Read("game over", 0, 501));
            Equal("too poor", Read("too poor", 22, 0));
            Equal("you are muted: spam", Read("you are muted: spam", 11, 0));
            Equal("That is not possible right now.", Read("Avatar.Buy", 11, 0));
            Equal("That was too fast. Please try again in a moment.", Read("Avatar.Buy", 29, 0));
        }

        private static void FullServerIsAskedAgain()
        {
            using var s = new Script();
            var connected = s.Client.Connect("127.0.0.1:1");
            for (; !connected.IsCompleted && s.Now < 60_000; s.Now += 10)
            {
                s.Client.Poll();
                if (s.Links[^1].State == ConnectionState.Open && s.Sent(Frame.Hello).Count > 0) s.Say(Frame.Eject, Reason.Full, "full");
            }
            Equal((7, Reason.Full), (s.Links.Count, ((ServerException)connected.Exception!.InnerException!).Reason));
        }

        private static void DeadAddressesAreSkipped()
        {
            using var s = new Script();
            var connected = s.Client.Connect("127.0.0.1:1, 127.0.0.1:2, 127.0.0.1:3");
            s.Links[0].State = ConnectionState.Closed; // the others open, and stay silent
            for (; !connected.IsCompleted && s.Now < 60_000; s.Now += 100) s.Client.Poll();
            Equal(3, s.Links.Select(link => link.Url).Distinct().Count());
            Equal($"The server at {s.Links[2].Url} does not answer.", connected.Exception!.InnerException!.Message);

            using var cancelled = new Script();
            connected = cancelled.Client.Connect("127.0.0.1:1", new CancellationToken(true));
            cancelled.Client.Poll();
            Equal((TaskStatus.Canceled, ConnectionState.Closed), (connected.Status, cancelled.Links[0].State));
        }

        private static void SlowAddressIsNotGivenUp()
        {
            using var s = new Script { Begins = ConnectionState.Connecting };
            var connected = s.Client.Connect(string.Join(",", Enumerable.Range(1, 5).Select(port => $"127.0.0.1:{port}")));
            for (; s.Now < 9000; s.Now += 50) s.Client.Poll();
            Equal((4, 4), (s.Links.Count, s.Links.Count(link => link.State == ConnectionState.Connecting)));
            s.Links[1].State = ConnectionState.Closed;
            s.Client.Poll();
            Equal(5, s.Links.Count);
            s.Links[0].State = ConnectionState.Open;
            s.Client.Poll();
            s.Links[0].Down.Raw(Script.Encode(Frame.Welcome, DoId.WellKnown(99), new byte[32], 1, 90_000, 0));
            s.Client.Poll();
            Equal((true, 4), (connected.IsCompletedSuccessfully, s.Links.Count(link => link.State == ConnectionState.Closed)));
        }

        private static void HandshakeIsChecked()
        {
            // The key is that of RFC 6455.
            const string Good = "HTTP/1.1 101 Switching Protocols\r\nsec-websocket-accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n";
            static string Outcome(string answer) => Thrown(() =>
            {
                var stream = new MemoryStream(System.Text.Encoding.ASCII.GetBytes(answer + "x"));
                Handshake.Check(Handshake.ReadAnswer(stream, default).GetAwaiter().GetResult(), "dGhlIHNhbXBsZSBub25jZQ==");
                Equal('x', stream.ReadByte());
            });
            Equal("nothing was thrown", Outcome(Good));
            Equal("The server opens no WebSocket: HTTP/1.1 404 Not Found", Outcome("HTTP/1.1 404 Not Found\r\n\r\n"));
            Equal("The server has not accepted the WebSocket's key.", Outcome(Good.Replace("s3p", "S3P")));
            for (int i = 0; i < Good.Length; i++) Equal("The server's answer is not HTTP.", Outcome(Good.Substring(0, i)));
            Equal("The server's answer is not HTTP.", Outcome(new string('a', 20_000) + Good));
        }

        private static void AddressesAreNormalized()
        {
            Equal("ws://localhost:7198/", Address.Parse("localhost:7198").ToString());
            Equal("wss://example.com:80/", Address.Parse("example.com:80").ToString());
            Equal("wss://example.com/game/", Address.Parse("https://example.com/game?x=1").ToString());
            Equal("wss://two.example.com:9/game/", Address.Beside(Address.Parse("example.com/game"), "two.example.com:9").ToString());
            foreach (string wrong in new[] { "", "ftp://example.com", "a b", "host:port" }) Check(Thrown(() => Address.Parse(wrong)).Contains("not a server address"));
        }

        private static void ClockFollowsTheServer()
        {
            using var s = new Script().Connect();
            s.Now = 130;
            s.Say(Frame.Pong, 100_000, 5_010_000_000, 5_020_000_000);
            Equal((TimeSpan.FromMilliseconds(20), DateTime.UnixEpoch.AddMilliseconds(5030)), (s.Client.RoundTrip!.Value, s.Client.Now));
        }

        private static void PredictorKeepsItsRate()
        {
            using var s = new Script().Connect();
            var kart = s.Enter<Kart>(1, owned: true);
            var p = kart.Pedal.Predict(kart.Ride, (r, pedal) => new KartRide(r.X + pedal.X, 0, r.At, r.Input));
            p.Between = (a, b, f) => new KartRide(a.X + (b.X - a.X) * f, 0, b.At, b.Input);
            for (; s.Now <= 550; s.Now += 10)
            {
                for (int n = p.Due(); n > 0; n--) p.Input(new KartPedalInput(1));
            }
            s.Now = 550;
            Equal((17f, 16.5), (p.Value.X, Math.Round(p.Shown.X, 2)));
            s.Say(Frame.Latest, 1, 1, kart.Ride, List(117f, 0f, 0, 17));
            Equal((117f, 16.5), (p.Value.X, Math.Round(p.Shown.X, 2)));
            s.Now += 50;
            Equal(67, Math.Round(p.Shown.X, 2));
        }

        private static void AwkwardClassesWork()
        {
            var client = new Awkward.GameClient();
            using var s = new Script(client).Connect();
            var person = s.Enter<Awkward.Person>(1);
            var talker = client.All<Awkward.ITalker>().Single();
            s.Say(Frame.Updates, 1, Script.Fields(person.Left_, 1, person.Speed, 4, person.Where, "six"));
            Equal((1, 4, "six"), (talker.Left_.Value, person.Speed.Value, person.Where.Value));
            Equal("Person has another field Speed.", Thrown(() => _ = talker.Speed));
            Equal("Person redefines this field. Use the property of that class.", Thrown(() => _ = talker.Where.Value.ToString_));
            talker.Say.Send();
            client.Login_.Otpd.Call();
            Equal((1, 1), (s.Sent(Frame.Set).Count, s.Sent(Frame.Call).Count));
        }

        private static void ErrorsSayWhere()
        {
            using var s = new Script().Connect();
            var (sample, bell) = (s.Enter<Sample>(1), s.Enter<Bell>(2));
            Equal("Sample.Items[1].Name must have at most 4 bytes of UTF-8, not 5.", Thrown(() => sample.Items.Set(new SampleItemsItem[] { default, new("boots", 1, default) })));
            Check(Thrown(() => bell.Note.Set("\ud800")).StartsWith("Bell.Note cannot hold the value.", StringComparison.Ordinal));
            Equal("A value is not for a field of the Sample #101.", Thrown(() => sample.Set(bell.Note.To("a"))));
            Equal("A field of the Bell #102 is given twice.", Thrown(() => bell.Set(bell.Note.To("a"), bell.Note.To("b"))));
            s.Say(Frame.Leave, 2, 1);
            Check(Thrown(() => bell.Note.Set("a")).StartsWith("The Bell #102 has left.", StringComparison.Ordinal));
            Equal(0, s.Sent(Frame.Set).Count);
        }
    }
}
