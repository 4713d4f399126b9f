#nullable enable
using Awkward;
using System;
using System.Collections.Generic;
using System.Linq;
using static Otpd.Tests.UnitTests;

namespace Otpd.Tests
{
    /// <summary>Intervals, queued inputs and projectiles, where the conformance suite cannot show them.</summary>
    internal static class TimingTests
    {
        public static void OnlyAClassWithRewindKeepsItsLead()
        {
            Check(Flown<Bullet>() is > 1050 and < 1150);
            Check(Flown<Bolt>() < 1000);

            static double Flown<T>() where T : Bolt
            {
                using var w = new World();
                w.Shoot<T>(0);
                w.Run(100);
                w.Enter<T>(2);

                for (int age = 40; age <= 1000; age += 40)
                {
                    w.Run(40);
                    w.Step(2, age);
                }
                return w.Bolts.Single().Position.X;
            }
        }

        public static void FanKeepsItsPathsAndKeys()
        {
            using var w = new World();
            w.Shoot<Bullet>(-1, 0, 1);
            w.Run(100);
            var keys = w.Bolts.Select(d => d.Key).ToList();

            w.Enter<Bullet>(2);
            w.Enter<Bullet>(3);
            w.Run(40);
            Equal("-1:none 0:none 1:none", w.Fan);

            w.Step(2, 40, 40);
            Equal("-1:none 0:none 1:#102", w.Fan);

            w.Enter<Bullet>(4);
            w.Step(3, 40, -40);
            w.Run(40);
            w.Step(4, 40, 0);
            Equal("-1:#103 0:#104 1:#102", w.Fan);
            Check(w.Bolts.OrderBy(d => d.Position.Y).Select(d => d.Key).SequenceEqual(keys));
        }

        /// <summary>One object leaves at once, one never moves, and the third is never made.</summary>
        public static void FanSurvivesObjectsThatNeverStep()
        {
            using var w = new World();
            w.Shoot<Bullet>(-1, 0, 1);
            w.Run(100);
            w.Enter<Bullet>(2);
            w.Enter<Bullet>(3);
            w.Script.Say(Frame.Leave, 2, 3);

            w.Run(2000);
            Equal(("0:#103", 0.0), (w.Fan, w.Bolts.Single().Position.X));
        }

        public static void ServerMayMakeMoreObjects()
        {
            using var w = new World();
            w.Shoot<Bullet>(-1, 1);
            w.Run(100);
            for (int alias = 2; alias <= 4; alias++) w.Enter<Bullet>(alias);

            w.Run(40);
            w.Step(4, 40, 0);
            w.Step(3, 40, -40);
            w.Step(2, 40, 40);
            w.Run(200);
            Equal("-1:#103 0:#104 1:#102", w.Fan);
        }

        public static void ShownObjectStaysWithItsKey()
        {
            using var w = new World();
            w.Shoot<Bullet>(-1);
            w.Run(100);
            w.Enter<Bullet>(2);
            Equal("-1:#102", w.Fan);

            w.Launch<Bullet>(1);
            w.Run(40);
            w.Step(2, 40, 40);
            Equal("-1:#102 1:none", w.Fan);
        }

        public static void TwoInputsAreNoFan()
        {
            using var w = new World();
            w.Shoot<Bullet>(-1);
            w.Shoot<Bullet>(1);
            w.Run(100);
            w.Enter<Bullet>(2);
            Equal("-1:#102 1:none", w.Fan);
        }

        public static void PackedPositionsHaveADistance()
        {
            using var s = new Script(new GameClient()).Connect();
            Equal(5, s.Enter<Boat>(1).Pos.Motion.Apart(new(1, 1, 350), new(4, 5, 20)));

            TankPosGunsItem[] guns = { new(10), new(20) };
            Equal(5, s.Enter<Tank>(2).Pos.Motion.Apart(new(guns, 0, 0), new() { X = 3, Y = 4 }));
        }

        public static void FlightMayThrow()
        {
            using var w = new World();
            w.Shoot<Bullet>(0);
            w.Gun.Launch<Bullet, BoltPos>(_ => throw new InvalidOperationException());
            w.Enter<Bullet>(2);
            w.Run(40);
            w.Step(2, 40);
            Equal((true, 1), (w.Script.Client.Session.Online, w.Script.Errors.Count));
        }

        public static void LateTimelineGetsTheIntervals()
        {
            using var w = new World();
            w.Enter<Bolt>(2);
            w.Tell(true, 500, 9, 2);
            Check(w.Trails(steps: 2));
        }

        public static void OnlyEnterResetsTheInterval()
        {
            using var w = new World();
            w.Enter<Bolt>(2);
            w.Tell(true, 500, 2);
            w.Enter<Bolt>(2, asOwner: true);
            Check(w.Trails(steps: 2));

            w.Enter<Bolt>(2);
            Check(!w.Trails(steps: 2));
        }

        public static void GapsCountUnlessIntervalsAreComplete()
        {
            using var w = new World();
            w.Enter<Bolt>(2);
            w.Tell(false, 500, 2);
            Check(!w.Trails(steps: 2));
            Check(w.Trails(steps: 4));

            w.Tell(false, 0, 2);
            w.Tell(true, 0);
            Check(!w.Trails(steps: 4));

            w.Script.Say(Frame.Welcome, DoId.WellKnown(99), new byte[32], 1, 90_000, 0);
            Check(w.Trails(steps: 4));
        }

        public static void IntervalCountsWithoutAPosition()
        {
            using var w = new World();
            w.Enter<Bolt>(2);
            w.Tell(true, 1000, 2);
            Check(w.Trails(steps: 8));

            w.Tell(true, 0, 2);
            w.Run(700);
            Equal(8, w.Bolts.Single().Position.X);
        }

        public static void QueuedStepsAreLeftOutOnce()
        {
            using var w = new World();
            w.Gun.Input(default);
            w.Script.Say(Frame.InputsWait, 1, 1000);
            Equal(7, Steps(1240));
            Equal(15, Steps(500));

            int Steps(int time)
            {
                int steps = 0;
                for (int i = 0; i < time; i += 10)
                {
                    w.Script.Now += 10;
                    for (int n = w.Gun.Due(); n > 0; n--, steps++) w.Gun.Input(default);
                }
                return steps;
            }
        }

        /// <summary>A client that owns the Gunner with the alias 1. Its timeline starts with its first use.</summary>
        private sealed class World : IDisposable
        {
            private readonly Gunner me;
            private int serial;

            public World()
            {
                me = Script.Enter<Gunner>(1, owned: true);
                Gun = me.Shot.Predict(me.Pos, (pos, _) => pos);
            }

            public Script Script { get; } = new Script(new GameClient()).Connect();

            public Predictor<GunnerPos, GunnerShotInput> Gun { get; }

            public List<Drawn<Bolt, BoltPos>> Bolts => Timeline.Of(Script.Client).Draw<Bolt, BoltPos>();

            /// <summary>The side on which each projectile is drawn, and its object.</summary>
            public string Fan => string.Join(" ", Bolts.OrderBy(d => d.Position.Y)
                .Select(d => $"{Math.Sign(d.Position.Y)}:{d.Object?.Id.ToString() ?? "none"}"));

            public void Dispose() => Script.Dispose();

            public void Shoot<T>(params int[] slopes) where T : Bolt
            {
                Gun.Input(default);
                foreach (int slope in slopes) Launch<T>(slope);
            }

            /// <summary>The projectile's X is its age in milliseconds.</summary>
            public void Launch<T>(int slope) where T : Bolt =>
                Gun.Launch<T, BoltPos>(age => new() { X = age.TotalMilliseconds, Y = slope * age.TotalMilliseconds });

            public void Enter<T>(int alias, bool asOwner = false) where T : Bolt
            {
                var fields = Script.Client.Session.Classes.Own.Named["Bolt"].Named;
                var values = Script.Fields(fields["Pos"].Number, Pos(0, 0), fields["Origin"].Number, List(me.Id, 1));
                var frame = Script.Entry(typeof(T).Name, alias, serial: serial, fields: values).ToList();
                if (asOwner)
                {
                    frame[0] = Frame.EnterOwner;
                    frame.RemoveAt(6); // it has no member Owned
                }
                Script.Say(frame.ToArray());
            }

            public void Step(int alias, double x, double y = 0)
            {
                var bolt = (Bolt)Script.Client.Session.View.ByAlias(alias)!;
                Script.Say(Frame.Latest, alias, ++serial, bolt.Pos, Pos(x, y));
            }

            public void Tell(bool complete, int interval, params object[] aliases) =>
                Script.Say(Frame.Intervals, complete, interval, aliases);

            public void Run(int time)
            {
                var timeline = Timeline.Of(Script.Client);
                for (int i = 0; i < time; i += 10)
                {
                    Script.Now += 10;
                    timeline.Advance();
                }
            }

            /// <summary>Walks the alias 2 in steps that are 500 ms apart. Returns whether it is drawn late.</summary>
            public bool Trails(int steps)
            {
                for (int x = 1; x <= steps; x++)
                {
                    Run(200);
                    Step(2, x);
                    Run(300);
                }
                return Bolts.Single().Position.X < steps;
            }

            private object[] Pos(double x, double y) => List(x, y, Clock.Ticks(Script.Client.Now) * 100);
        }
    }
}
