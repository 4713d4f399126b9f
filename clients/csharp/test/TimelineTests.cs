#nullable enable
using Game;
using System;
using System.Collections.Generic;
using System.Linq;
using static Otpd.Tests.UnitTests;

namespace Otpd.Tests
{
    /// <summary>The timeline, where the conformance suite cannot show it.</summary>
    internal static class TimelineTests
    {
        private static object[] Stance(double x, DateTime at, int teleports = 0) =>
            List(x, 0.0, Clock.Ticks(at) * 100, teleports, 0);

        private static Archer EnterArcher(Script s, int alias, bool owned = false)
        {
            int stance = s.Client.Session.Classes.Own.Named["Archer"].Named["Stance"].Number;
            s.Say(s.Entry("Archer", alias, owned, fields: Script.Fields(stance, Stance(0, s.Client.Now))));
            return (Archer)s.Client.Session.View.ByAlias(alias)!;
        }

        public static void FramesAllocateNothing()
        {
            using var s = new Script().Connect();
            var timeline = Timeline.Of(s.Client);
            var (other, me) = (EnterArcher(s, 1), EnterArcher(s, 2, owned: true));
            var bow = me.Shot.Predict(me.Stance, (stance, _) => stance);
            var drawn = new List<Drawn<Archer, ArcherStance>>();
            var start = s.Client.Now;

            long allocated = 0;
            for (int i = 1; i <= 60; i++)
            {
                s.Now += 30;
                byte[] step = Script.Encode(Frame.Latest, 1, i, other.Stance, Stance(s.Now, s.Client.Now));
                byte[] push = Script.Encode(Frame.Latest, 2, i, me.Stance, Stance(i, s.Client.Now));

                long before = GC.GetAllocatedBytesForCurrentThread();
                s.Deliver(step);
                s.Deliver(push);
                timeline.Advance();
                timeline.Draw(drawn);
                if (i > 20) allocated += GC.GetAllocatedBytesForCurrentThread() - before;
            }

            Equal(0, allocated);
            Check(Math.Abs(drawn[0].Position.X - (timeline.Now - start).TotalMilliseconds) < 0.01);
            Equal(bow.Shown.X, drawn[1].Position.X);
            Check(bow.Shown.X < bow.Value.X); // eased, although the game has given no Between
        }

        public static void PackedFloatsAreNotRounded()
        {
            using var s = new Script(new Awkward.GameClient()).Connect();
            var boat = s.Enter<Awkward.Boat>(1).Pos.Motion.Between(new(0, 1, 350), new(0.1f, 1, 20), 0.75f);
            Equal((0.075, 1f, 12.5), (Math.Round(boat.X, 5), boat.Y, boat.H));

            Awkward.TankPosGunsItem[] guns = { new(10), new(20) };
            var tank = s.Enter<Awkward.Tank>(2).Pos.Motion.Between(new(guns, 0, 0), new() { X = 0.1f, Y = 4 }, 0.5f);
            Equal((20f, 0.05f, 2f), (tank.Guns[1].H, tank.X, tank.Y));
        }

        public static void ActionsSurroundTheFrames()
        {
            using var s = new Script().Connect();
            var timeline = Timeline.Of(s.Client);
            var log = new List<string>();
            s.Client.OnEnter<Archer>(archer =>
            {
                timeline.Later(() => throw new InvalidOperationException());
                timeline.Later(() => log.Add("enter"));
                archer.Left += _ => timeline.Later(() => log.Add("leave"));
            });
            EnterArcher(s, 1);
            s.Say(Frame.Leave, 1, 3);

            for (; s.Now < 300; s.Now += 16)
            {
                timeline.Advance();
                log.AddRange(timeline.Draw<Archer, ArcherStance>().Select(_ => "drawn"));
            }
            Equal(("enter drawn leave", 1), (string.Join(" ", log), s.Errors.Count));
        }

        public static void PollAdvancesForAGameThatDoesNot()
        {
            using var s = new Script().Connect();
            bool ran = false;
            Timeline.Of(s.Client).Later(() => ran = true);
            EnterArcher(s, 1);
            Check(!ran);

            s.Now += 2001;
            EnterArcher(s, 2);
            Check(ran);
        }

        public static void OwnWriteIsDrawnAtOnce()
        {
            using var s = new Script().Connect();
            var timeline = Timeline.Of(s.Client);
            var me = s.Enter<Avatar>(1, owned: true);
            me.Pos.Set(new(1, 0));
            s.Now += 200;
            timeline.Advance();

            me.Pos.Set(new(2, 0));
            Equal(2, timeline.Draw<Avatar, AvatarPos>().Single().Position.X);
            Equal("The position of the Avatar #101 is not of the type Game.KartRide.",
                Thrown(() => timeline.Draw<Avatar, KartRide>()));
        }

        public static void OnlyAMissingSeenIsFilledIn()
        {
            using var s = new Script().Connect();
            var me = EnterArcher(s, 1, owned: true);
            var bow = me.Shot.Predict(me.Stance, (stance, _) => stance);
            bow.Input(default);

            var timeline = Timeline.Of(s.Client);
            timeline.Advance();
            bow.Input(default);
            bow.Input(new(s.Client.Now));

            var sent = me.Shot.Value.Inputs;
            Equal((DateTime.UnixEpoch, timeline.Now, s.Client.Now), (sent[0].Seen, sent[1].Seen, sent[2].Seen));
        }

        public static void PredictorSnapsWithoutATimeline()
        {
            using var s = new Script().Connect();
            var me = EnterArcher(s, 1, owned: true);
            var bow = me.Shot.Predict(me.Stance, (_, _) => new() { X = 20, Teleports = 2 });
            bow.Between = (a, b, f) => new() { X = a.X + (b.X - a.X) * f };

            s.Say(Frame.Latest, 1, 1, me.Stance, Stance(5, s.Client.Now));
            Equal(0, bow.Shown.X);
            s.Say(Frame.Latest, 1, 2, me.Stance, Stance(9, s.Client.Now, teleports: 1));
            Equal(9, bow.Shown.X);
            bow.Input(default);
            Equal(20, bow.Shown.X);
        }
    }
}
