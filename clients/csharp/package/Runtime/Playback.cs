#nullable enable
using System;
using System.Collections.Generic;

namespace Otpd
{
    /// <summary>A reading of the client's clocks. Local never jumps, but Server may be corrected.</summary>
    internal readonly struct Reading
    {
        public readonly double Local, Server, RoundTrip;

        public Reading(double local, double server, double roundTrip) =>
            (Local, Server, RoundTrip) = (local, server, roundTrip);
    }

    /// <summary>
    /// The core of the timeline: it decides which server time is drawn, and which tracks exist at that time. It reads
    /// no clock and knows no schema. The conformance suite compares its frames with those of Go's internal/repository/clientcore/playback.
    /// </summary>
    internal sealed class Playback
    {
        // The drawn time runs faster or slower by its error divided by SlewTime, but within MinSlew and MaxSlew.
        private const double SlewTime = 400, MinSlew = 0.02, MaxSlew = 0.5;
        // The error beyond which the drawn time is set instead.
        private const double ClockJump = 1000;
        // How far back a frame can still show the last position of an object.
        private const double LongestFrame = 100;
        // After how long a queue counts as overdue.
        private const double Neglect = 2000;

        private readonly Gauge gauge = new();
        // A cue runs when At is drawn, if an earlier frame has drawn After. Queued is by the local clock.
        private readonly Queue<(double At, double After, double Queued, Action Run)> cues = new();
        private readonly Queue<Track> coming = new(); // have entered, and wait for their cues
        private double local; // the time of the last Advance
        private int keys;

        public bool Started { get; private set; }

        /// <summary>The server time that is drawn.</summary>
        public double Now { get; private set; }

        /// <summary>How far Now was behind the server's clock at the last Advance.</summary>
        public double Delay { get; private set; }

        /// <summary>What is drawn, in the order of appearance.</summary>
        public List<Track> Tracks { get; } = new();

        public void Advance(Reading c)
        {
            double elapsed = c.Local - local;
            double previous = Now;
            AdvanceTime(c, elapsed);
            previous = Math.Max(previous, Now - LongestFrame);

            // Cues that are added meanwhile wait for the next frame.
            for (int n = cues.Count; n > 0 && cues.TryPeek(out var next); n--)
            {
                if ((next.At > Now || next.After > previous) && !Overdue(c)) break;
                cues.Dequeue().Run();
            }

            foreach (var track in Tracks) track.Advance(c, Now, elapsed);
            Tracks.RemoveAll(static track => track.Ended);
        }

        /// <summary>Whether the game has stopped drawing. The caller then advances, which bounds the queue.</summary>
        public bool Overdue(Reading c) => cues.Count > 0 && c.Local - cues.Peek().Queued > Neglect;

        /// <summary>Runs an action when the moment of what arrives now is drawn.</summary>
        public void Later(Reading c, Action run, double after = 0) => cues.Enqueue((Moment(c), after, c.Local, run));

        /// <summary>Draws a projectile before the server has made it.</summary>
        public Track<T> Launch<T>(Reading c, Flight<T> flight)
        {
            if (!Started) AdvanceTime(c, 0);

            var track = new Track<T>(++keys, flight);
            track.JoinVolley(Tracks);
            Tracks.Add(track);
            return track;
        }

        /// <summary>Starts the track of an object, or continues the one that Launch has returned for it.</summary>
        public Track<T> Enter<T>(Reading c, DoId parent, Track<T>.Sample first, Track<T>? launched)
        {
            var track = launched ?? new Track<T>(++keys, null);
            first.At = Dated(c, first.At);
            track.Begin(Now, parent, first);

            if (launched == null)
            {
                coming.Enqueue(track);
                Later(c, () => Tracks.Add(coming.Dequeue()));
            }
            return track;
        }

        /// <summary>Takes in a position. apart returns the distance between two of them.</summary>
        public void Add<T>(Reading c, Track<T> track, Track<T>.Sample next, Func<T, T, double> apart)
        {
            next.At = Dated(c, next.At);
            double gap = next.At - track.Newest.At;
            if (gap > 0 && track.Undecided) track.ChooseFlight(Now, next, Tracks, apart);
            track.Add(c, Now, next);

            if (gap is > 0 and <= Track.RareFrom && track.Measured > 0)
            {
                gauge.Add(c, c.Server - next.At, track.Measured);
            }
        }

        /// <summary>Ends a track, once its last position has been drawn.</summary>
        public void Leave<T>(Reading c, Track<T> track)
        {
            track.Left = true;
            if (!track.FliesAlone) Later(c, () => track.Ended = true, track.Newest.At);
        }

        private void AdvanceTime(Reading c, double elapsed)
        {
            double wanted = c.Server - gauge.Delay(c);
            double off = wanted - (Now + elapsed);

            if (Started && Math.Abs(off) <= ClockJump)
            {
                double limit = elapsed * Math.Clamp(Math.Abs(off) / SlewTime, MinSlew, MaxSlew);
                Now += elapsed + Math.Min(Math.Max(off, -limit), limit);
            }
            else
            {
                if (Started && off < 0) ForgetTimes();
                Now = wanted;
            }

            Started = true;
            local = c.Local;
            Delay = c.Server - Now;
        }

        /// <summary>Makes everything due, because the server's clock was set back.</summary>
        private void ForgetTimes()
        {
            for (int n = cues.Count; n > 0; n--)
            {
                var cue = cues.Dequeue();
                cues.Enqueue((0, 0, cue.Queued, cue.Run));
            }

            foreach (var track in Tracks) track.ForgetTimes();
            foreach (var track in coming) track.ForgetTimes();
        }

        /// <summary>Estimates when the server has sent what arrives now. It errs on the early side.</summary>
        private double Moment(Reading c) => c.Server - gauge.Age(c);

        /// <summary>Replaces a time that is not credible with that of the arrival.</summary>
        private double Dated(Reading c, double at) => at <= 0 || at > c.Server + ClockJump ? Moment(c) : at;
    }
}
