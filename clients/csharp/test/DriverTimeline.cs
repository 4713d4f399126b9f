#nullable enable
using Game;
using System;
using System.Collections.Generic;
using System.Linq;

namespace Otpd.Tests
{
    // The commands of the abilities "timeline" and "timing".
    internal sealed partial class Driver
    {
        private Predictor<ArcherStance, ArcherShotInput>? bow;

        private void Shoot(Archer archer, int arrows)
        {
            bow ??= archer.Shot.Predict(archer.Stance, (stance, _) => stance);
            bow.Ease = TimeSpan.FromHours(1);
            bow.Input(default);
            foreach (int i in Enumerable.Range(1, arrows)) bow.Launch<Arrow, ArrowStance>(_ => new() { X = -i });
        }

        private int UseDueInputs()
        {
            int due = predictor!.Due();
            for (int n = due; n > 0; n--) predictor.Input(default);
            return due;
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
            Track<double>? track = null;
            var launched = new Queue<Track<double>>(); // that have no object yet
            int ran = 0;

            foreach (var cue in cues.Items)
            {
                double Get(string name) => cue[name]!.Number;
                var c = new Reading(Get("local"), Get("server"), Get("roundTrip"));
                var parent = DoId.WellKnown((ulong)Get("parent"));
                Track<double>.Sample s = new() { At = Get("at"), Teleports = (int)Get("teleports"), Value = Get("x") };
                if (Get("input") > 0) s.Input = (uint)Get("input");
                if (track != null && cue["interval"] is { } interval) track.Interval = interval.Number;

                switch (cue["do"]!.Text)
                {
                    case "launch": launched.Enqueue(Launch(c, parent, cue)); break;
                    case "enter": track = p.Enter(c, parent, s, launched.Count > 0 ? launched.Dequeue() : null); break;
                    case "add": p.Add(c, track!, s, (a, b) => Math.Abs(a - b)); break;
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

            // All launches are one volley.
            Track<double> Launch(Reading c, DoId parent, Json cue)
            {
                double speed = cue["speed"]?.Number ?? 1;
                var shot = p.Launch(c, new Flight<double>(c, parent, age => age * speed, () => true, ""));
                shot.Leads = cue["leads"] != null;
                return shot;
            }

            double[] Figure(Track t)
            {
                var (parent, x) = ((Track<double>)t).At(p.Now, (a, b, f) => a + (b - a) * f);
                return new[] { t.Key, parent.Low, x };
            }
        }
    }
}
