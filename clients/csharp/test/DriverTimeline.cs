#nullable enable
using Game;
using System;
using System.Collections.Generic;
using System.Linq;

namespace Otpd.Tests
{
    // The commands of the ability "timeline".
    internal sealed partial class Driver
    {
        private Predictor<ArcherStance, ArcherShotInput>? bow;

        private void Shoot(Archer archer)
        {
            bow ??= archer.Shot.Predict(archer.Stance, (stance, _) => stance);
            bow.Ease = TimeSpan.FromHours(1);
            bow.Input(default);
            bow.Launch<Arrow, ArrowStance>(_ => new() { X = -1 });
        }

        private List<object> Drawn(bool advance)
        {
            var timeline = Timeline.Of(client);
            if (advance) timeline.Advance();

            var archers = timeline.Draw<Archer, ArcherStance>().Select(d => Figure(d.Object, d.Parent, d.Position.X));
            var arrows = timeline.Draw<Arrow, ArrowStance>().Select(d => Figure(d.Object, d.Parent, d.Position.X));
            return archers.Concat(arrows).ToList();

            static object Figure(DistributedObject? o, DoId parent, double x) => new { id = o?.Id, parent, X = x };
        }

        /// <summary>Drives the core of the timeline with the suite's clock.</summary>
        private static List<List<double>> Replay(Json cues)
        {
            var p = new Playback();
            var frames = new List<List<double>>();
            Track<double>? track = null, launched = null;
            int ran = 0;

            foreach (var cue in cues.Items)
            {
                double Get(string name) => cue[name]!.Number;
                var c = new Reading(Get("local"), Get("server"), Get("roundTrip"));
                var parent = DoId.WellKnown((ulong)Get("parent"));
                Track<double>.Sample s = new() { At = Get("at"), Teleports = (int)Get("teleports"), Value = Get("x") };
                if (Get("input") > 0) s.Input = (uint)Get("input");

                switch (cue["do"]!.Text)
                {
                    case "launch": launched = p.Launch(c, new Flight<double>(c, parent, age => age, () => true)); break;
                    case "enter": (track, launched) = (p.Enter(c, parent, s, launched), null); break;
                    case "add": p.Add(c, track!, s); break;
                    case "move": track!.Move(c, parent); break;
                    case "leave": p.Leave(c, track!); break;
                    case "later": p.Later(c, () => ran++); break;
                    case "frame":
                        p.Advance(c);
                        frames.Add(new[] { p.Now, ran }.Concat(p.Tracks.SelectMany(Figure)).ToList());
                        break;
                }
            }
            return frames;

            double[] Figure(Track t)
            {
                var (parent, x) = ((Track<double>)t).At(p.Now, (a, b, f) => a + (b - a) * f);
                return new[] { t.Key, parent.Low, x };
            }
        }
    }
}
