#nullable enable
using System;

namespace Otpd
{
    /// <summary>The path of one object during one stay in the view.</summary>
    internal abstract class Track
    {
        /// <summary>The Teleports of a position without such a member.</summary>
        public const int Unmarked = -1;

        // Samples are rare after three gaps in a row between RareFrom and RareTo. Their lag is RareLag intervals.
        public const double RareFrom = 240, RareTo = 1250, RareLag = 1.5;

        protected Track(int key) => Key = key;

        public int Key { get; }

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
        // What a change of parent adds to Teleports.
        private const int Boarding = 16;
        // ParentSlack and three round trips are how long a new parent and its first position wait for each other.
        private const double ParentSlack = 200;
        private const int MaxSamples = 256;

        private Sample[] samples = new Sample[8]; // ascending by At; the first is no orphan
        private int count; // 0 while there is only a flight
        private (double A, double B, double C) gaps;
        private double lag; // how much later than the others it is drawn; negative for the player's own projectile
        private DoId parent; // the last that the server has named
        private double changed; // the local time at which parent changed, or orphans began
        private Flight<T>? flight; // null once the server's path alone counts

        public Track(int key, Flight<T>? flight) : base(key) => this.flight = flight;

        public ref Sample Newest => ref samples[count - 1];

        /// <summary>The time between samples without losses and stops, or 0 if that is unknown.</summary>
        public double Interval => Math.Min(gaps.A, Math.Min(gaps.B, gaps.C));

        private double WantedLag => Interval > RareFrom ? RareLag * Interval : 0;

        public void Begin(double now, DoId below, Sample first)
        {
            parent = first.Parent = below;
            Append(first);
            if (flight != null) lag = flight.Match(now, first.At);
        }

        public void Add(Reading c, double now, Sample next)
        {
            EndWait(c);
            var last = Newest;
            int jumps = (next.Teleports - last.Teleports) & 0xff;
            next.At = Math.Max(next.At, last.At);
            next.Parent = jumps > 0 ? parent : last.Parent;
            next.Orphan = last.Orphan;
            if (jumps >= Boarding && parent == last.Parent)
            {
                next.Orphan = true;
                changed = c.Local;
            }

            bool walked = next.At > last.At && jumps == 0;
            // If no step is missing, a long gap was a stop: the player has tapped a key, or was pushed.
            bool stood = next.Input - last.Input <= 1 && next.At - last.At > RareFrom;
            if (walked) NoteGap(stood ? 0 : next.At - last.At);
            next.Rare = walked ? Interval > RareFrom : last.Rare;
            if (now - lag > last.At && lag >= 0) // it stands at its last sample, so a change of its lag does not show
            {
                lag = walked && next.Rare ? now - last.At : Math.Min(lag, WantedLag);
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
            if (Newest.Orphan || Newest.Teleports == Unmarked) Adopt();
        }

        public override void Advance(Reading c, double now, double elapsed)
        {
            if (count == 0)
            {
                Ended = !flight!.FlyAlone(c);
                return;
            }

            EndWait(c);
            lag += Math.Min(Math.Max(WantedLag - lag, -elapsed), elapsed / 2);
            if (flight == null) return;

            if (Left && flight.HasReached(Newest.At))
            {
                Ended = true; // it would have to fly back
                return;
            }

            // The server's path is ready once it is known as far as the projectile has flown, or has ended.
            flight.Merge(now - lag, Newest.At, elapsed, Left || Newest.At >= now - lag || Newest.At < now);
            if (flight.Merged >= 1) flight = null;
        }

        public override void ForgetTimes()
        {
            if (count == 0) return;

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
            double start = b.At - a.At > Pause && !b.Rare ? b.At - FirstStep : a.At;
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
            bool stopped = gap > Math.Max(RareTo, 2.5 * Math.Min(Interval, RareTo)); // more than one lost sample
            gaps = (gaps.B, gaps.C, stopped ? 0 : gap);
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
            public bool Rare;
        }
    }
}
