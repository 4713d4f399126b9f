#nullable enable
using System;
using System.Collections.Generic;

namespace Otpd
{
    /// <summary>The path of one object during one stay in the view.</summary>
    internal abstract class Track
    {
        /// <summary>The Teleports of a position without such a member.</summary>
        public const int Unmarked = -1;

        // Samples are rare if the server tells an interval. One that tells none leaves it to the client, which takes
        // three gaps in a row between RareFrom and RareTo for that. Their lag is RareLag intervals.
        public const double RareFrom = 240, RareTo = 1250, RareLag = 1.5;

        protected Track(int key) => Key = key;

        /// <summary>The tracks of a volley exchange their keys together with their flights.</summary>
        public int Key { get; protected set; }

        /// <summary>As the server tells it: 0 unless samples are rare. Null if the server tells none.</summary>
        public double? Interval { get; set; }

        /// <summary>The server rewinds for this projectile, so it stays as far ahead as it was at its launch.</summary>
        public bool Leads { get; set; }

        /// <summary>Its object may still turn out to be another projectile of its volley.</summary>
        public abstract bool Undecided { get; }

        /// <summary>Belongs to the timeline. The playback does not read it.</summary>
        public Actor Actor { get; set; } = null!;

        /// <summary>The object has left.</summary>
        public bool Left { get; set; }

        /// <summary>The track is no longer drawn.</summary>
        public bool Ended { get; set; }

        public abstract void Advance(Reading c, double now, double elapsed);

        /// <summary>Keeps only the newest sample, and makes it due.</summary>
        public abstract void ForgetTimes();
    }

    /// <summary>A track whose positions have the type T.</summary>
    internal sealed class Track<T> : Track
    {
        // After a gap of more than Pause, an object has stood still until FirstStep before its next sample.
        private const double Pause = 250, FirstStep = 50;
        // After a gap of more than RarePause intervals, the object has stood still. A lost sample leaves a shorter one.
        private const double RarePause = 2.5;
        // What a change of parent adds to Teleports.
        private const int Boarding = 16;
        // ParentSlack and three round trips are how long a new parent and its first position wait for each other.
        private const double ParentSlack = 200;
        private const int MaxSamples = 256;
        // How long an object must have flown to show its direction, whatever its field rounds away.
        private const double ShortestStep = 20;

        private Sample[] samples = new Sample[8]; // ascending by At; the first is no orphan
        private int count; // 0 while there is only a flight
        private (double A, double B, double C) gaps;
        private double lag; // how much later than the others it is drawn; negative for the player's own projectile
        private DoId parent; // the last that the server has named
        private double changed; // the local time at which parent changed, or orphans began
        private int ahead; // 1: a position has announced a parent that has not come; -1: a parent has come without one
        private Flight<T>? flight; // null once the server's path alone counts

        public Track(int key, Flight<T>? flight) : base(key) => this.flight = flight;

        public ref Sample Newest => ref samples[count - 1];

        /// <summary>The time between samples without losses and stops, or 0 if that is unknown.</summary>
        public double Measured => Math.Min(gaps.A, Math.Min(gaps.B, gaps.C));

        public override bool Undecided => flight is { Undecided: true };

        /// <summary>The time between samples if they are rare, and else 0.</summary>
        private double RareInterval => Interval ?? (Measured > RareFrom ? Measured : 0);

        /// <summary>
        /// It is a flight without an object. One whose object has left undecided may be that of a sibling, which takes
        /// it at its first step.
        /// </summary>
        public bool FliesAlone => count == 0 || (Left && flight is { Undecided: true });

        private double WantedLag => RareLag * RareInterval;

        /// <summary>Forms a volley with the projectiles of the same input whose objects are not shown yet.</summary>
        public void JoinVolley(List<Track> others)
        {
            foreach (var track in others)
            {
                if (track is not Track<T> other || !SharesVolley(other)) continue;
                if (other.count > 0 && !other.Undecided) continue;

                other.flight!.Undecided = true;
                flight!.Undecided = true;
            }
        }

        /// <summary>
        /// Takes the flight of its volley that is nearest to its first step, and that flight's key. The objects of a
        /// volley enter in any order, and usually at one point.
        /// </summary>
        public void ChooseFlight(double now, Sample step, List<Track> others, Func<T, T, double> apart)
        {
            double age = step.At - samples[0].At;
            if (age < ShortestStep) return;

            double Miss(Track<T> t) => apart(t.flight!.PositionAt(age), step.Value);

            var best = this;
            foreach (var track in others)
            {
                if (track is not Track<T> { Undecided: true } other || !SharesVolley(other)) continue;
                if (Miss(other) < Miss(best)) best = other;
            }

            (Key, best.Key) = (best.Key, Key);
            (flight, best.flight) = (best.flight, flight);
            flight!.Undecided = false;
            JoinFlight(now);
            best.JoinFlight(now);
        }

        public void Begin(double now, DoId below, Sample first)
        {
            parent = first.Parent = below;
            Append(first);
            JoinFlight(now);
        }

        public void Add(Reading c, double now, Sample next)
        {
            EndWait(c);
            var last = Newest;
            int jumps = (next.Teleports - last.Teleports) & 0xff;
            next.At = Math.Max(next.At, last.At);
            next.Parent = jumps > 0 ? parent : last.Parent;
            next.Orphan = last.Orphan;
            if (jumps >= Boarding) ahead = Math.Min(ahead + 1, 1);
            if (jumps >= Boarding && parent == last.Parent)
            {
                next.Orphan = true;
                changed = c.Local;
            }

            bool walked = next.At > last.At && jumps == 0;
            // A long gap is no sign of rare samples if the server would tell that, or if no input is missing.
            bool stood = (Interval != null || next.Input - last.Input <= 1) && next.At - last.At > RareFrom;
            if (walked) NoteGap(stood ? 0 : next.At - last.At);
            next.Rare = walked ? RareStep(next.At - last.At) : last.Rare;
            if (now - lag > last.At && lag >= 0) // it stands at its last sample, so a change of its lag does not show
            {
                lag = Math.Min(lag, WantedLag);
                if (walked && next.Rare > 0) lag = Math.Max(lag, now - (next.At - next.Rare));
            }

            if (next.At == last.At && next.Orphan == last.Orphan) Newest = next;
            else Append(next);
            while (count > 2 && !samples[1].Orphan && (count > MaxSamples || samples[1].At < now - lag)) Drop(1);
        }

        /// <summary>Takes in the object's parent, which travels apart from its positions.</summary>
        public void Move(Reading c, DoId to)
        {
            if (to == parent) return;

            parent = to;
            changed = c.Local;
            ahead = Math.Max(ahead - 1, -1);
            if (ahead == 0 || Newest.Orphan || Newest.Teleports == Unmarked) Adopt();
        }

        public override void Advance(Reading c, double now, double elapsed)
        {
            if (FliesAlone)
            {
                Ended = !flight!.FlyAlone(c);
                return;
            }

            EndWait(c);
            if (flight == null || !Leads) lag += Math.Min(Math.Max(WantedLag - lag, -elapsed), elapsed / 2);
            if (flight == null) return;

            if (Left && flight.HasReached(Newest.At))
            {
                Ended = true; // it would have to fly back
                return;
            }

            // The server's path is ready once it is known as far as the projectile has flown, or has ended. One
            // that leads waits for the end: its object has left, or has stopped as in a wall.
            bool ready = Leads ? Newest.At < now - Pause : Newest.At >= now - lag || Newest.At < now;
            flight.Merge(now - lag, Newest.At, elapsed, Left || ready);
            if (flight.Merged >= 1) flight = null;
        }

        public override void ForgetTimes()
        {
            if (FliesAlone) return;

            Drop(count - 1);
            Newest.At = 0;
            Newest.Orphan = false;
            flight = null;
        }

        /// <summary>What to draw in the frame whose time is now. A flight alone needs no between.</summary>
        public (DoId Parent, T Value) At(double now, Func<T, T, float, T>? between)
        {
            if (count == 0) return (flight!.Parent, flight.Position);

            var (below, value) = OnPath(now - lag, between!);
            if (flight?.Parent == below) value = between!(flight.Position, value, (float)flight.Merged);
            return (below, value);
        }

        /// <summary>Follows the rule by which the server rewinds, except between rare samples.</summary>
        private (DoId, T) OnPath(double at, Func<T, T, float, T> between)
        {
            int i = count - 1;
            while (i > 0 && (samples[i].At > at || samples[i].Orphan)) i--;
            ref var a = ref samples[i];
            if (i == count - 1) return (a.Parent, a.Value);

            ref var b = ref samples[i + 1];
            double start = b.Rare > 0 ? b.At - b.Rare : b.At - a.At > Pause ? b.At - FirstStep : a.At;
            bool stands = at <= start || b.Orphan || a.Teleports != b.Teleports || a.Parent != b.Parent;
            return (a.Parent, stands ? a.Value : between(a.Value, b.Value, (float)((at - start) / (b.At - start))));
        }

        private void Append(Sample next)
        {
            if (count == samples.Length) Array.Resize(ref samples, 2 * count);
            samples[count++] = next;
        }

        private void Drop(int oldest)
        {
            count -= oldest;
            Array.Copy(samples, oldest, samples, 0, count);
        }

        private void NoteGap(double gap)
        {
            bool stopped = gap > Math.Max(RareTo, RarePause * Math.Min(Measured, RareTo));
            gaps = (gaps.B, gaps.C, stopped ? 0 : gap);
        }

        /// <summary>How much of a gap the step after it has taken, or 0 unless samples are rare.</summary>
        private double RareStep(double gap)
        {
            bool rested = Interval is { } told && gap > RarePause * told;
            return RareInterval == 0 || rested ? RareInterval : gap;
        }

        private bool SharesVolley(Track<T> other) => flight!.Volley.Equals(other.flight?.Volley);

        /// <summary>Has the server's path go on from where the projectile is drawn.</summary>
        private void JoinFlight(double now)
        {
            if (flight != null && count > 0) lag = flight.Match(now, samples[0].At);
        }

        /// <summary>Gives the present parent to the newest sample and all orphans.</summary>
        private void Adopt()
        {
            Newest.Parent = parent;
            for (int i = count - 1; samples[i].Orphan; i--)
            {
                samples[i].Parent = parent;
                samples[i].Orphan = false;
            }
        }

        private void EndWait(Reading c)
        {
            if (c.Local - changed > 3 * c.RoundTrip + ParentSlack) Adopt();
        }

        internal struct Sample
        {
            // As the server has sent them.
            public double At; // 0: unknown
            public int Teleports;
            public uint? Input; // null unless the position is predicted
            public T Value;

            // Set by the track.
            public DoId Parent;
            public bool Orphan; // its parent has not arrived yet, so it is not drawn. Only orphans follow an orphan
            public double Rare; // how long the step to it has taken, if it is rare; else 0
        }
    }
}
