#nullable enable
using System;
using System.Collections.Generic;

namespace Otpd
{
    /// <summary>
    /// Gives the place of a moving object between its updates. Samples carry the server's time at which they were true. The object is shown a
    /// little late, so that there nearly always is a sample on either side.
    /// An adaptive one follows the rate at which samples come, down to one a second. If they are further apart than 150 ms and than
    /// three quarters of the delay, as those of a distant object may be, it shows the object later: see <see cref="Lag"/>.
    /// </summary>
    public sealed class Smoother<T>
    {
        private const int MostSamples = 128;
        private const long DefaultDelay = 200 * TimeSpan.TicksPerMillisecond;
        // How long a correction takes at most.
        private const long MaxGlide = 200 * TimeSpan.TicksPerMillisecond;
        // A second, which a budget may leave between two samples, and some jitter.
        private const long MaxInterval = 1250 * TimeSpan.TicksPerMillisecond;
        // The interval from which an object slows down before it halts. Its next rate may be a rare one.
        private const long BrakesFrom = 80 * TimeSpan.TicksPerMillisecond;
        // After how many intervals without a sample an object has stood still. Fewer may have been lost.
        private const int PauseIntervals = 4;
        // How slowly the interval follows the gaps between samples, so that one loss changes little.
        private const int AveragedGaps = 4;
        // How many samples in a row must be rare or late before silence no longer means a stop.
        private const int SparseFrom = 2;
        // Lets a distant object have a few early samples, as at a change of cell.
        private const int MaxSparse = 6;
        // While the lag changes, the object is slower or faster by a fraction between these two.
        private const double MinSlew = 0.05, MaxSlew = 0.4;
        private const long Never = long.MinValue / 2;

        // Interval is the one between samples when the sample came, if they were rare.
        private readonly List<(long At, T Place, long Interval)> samples = new(MostSamples + 1);
        private readonly Func<T, T, float, T> between;
        private readonly long delay;
        private bool snapshot; // the only sample is from Set
        private long interval; // the average gap between two samples
        private long targetLag; // the lag that this interval needs. Samples are rare if it is above 0
        private long lag;
        private long drawn = Never; // the argument of the last At
        private bool wasStalled; // the object had come to a halt when the newest sample came
        private int sparse; // rises with each sample that is rare or late, and falls with each other one
        // Hides a correction: fades from the line that the object was on to the true path.
        private (long Start, long End, T From, T To) glide;

        /// <summary>Makes a smoother without samples.</summary>
        /// <param name="between">The place at a fraction of the way from a to b, such as Vector3.LerpUnclamped. It is a little above 1 when a sample is late.</param>
        /// <param name="delay">How late the object is shown. The default is 200 ms.</param>
        public Smoother(Func<T, T, float, T> between, TimeSpan? delay = null) => (this.between, this.delay) = (between, delay?.Ticks ?? DefaultDelay);

        /// <summary>Follows the rate of the samples, and glides to a corrected place.</summary>
        public bool Adaptive { get; set; }

        /// <summary>
        /// For how long the object goes on as before when no sample comes; below zero: it stands. By default it stands,
        /// too, but goes on for the delay if its recent samples were rare or late.
        /// </summary>
        public TimeSpan Ahead { get; set; }

        /// <summary>How much later than the delay the object is shown, because its samples are rare.</summary>
        public TimeSpan Lag => new(lag);

        private long RareInterval => targetLag > 0 ? interval : 0;

        // How many ticks of its way the object may go past its newest sample.
        private long Reach =>
            Ahead.Ticks != 0 ? Math.Max(0, Ahead.Ticks)
            : sparse < SparseFrom ? 0 : delay;

        // For how long the object moves on after its newest sample. The rarer its samples are, the earlier it slows down, for the same distance.
        private long Coast =>
            samples.Count == 1 ? 0
            : targetLag > 0 ? 2 * Reach
            : interval > BrakesFrom ? Reach * 3 / 2 : Reach;

        /// <summary>Puts the object to a place where it stands, as when it enters.</summary>
        public void Set(DateTime at, T place)
        {
            samples.Clear();
            samples.Add((Clock.Ticks(at), place, 0));
            snapshot = true;
            interval = targetLag = lag = 0;
            drawn = Never;
            wasStalled = false;
            sparse = 0;
            glide = default;
        }

        /// <summary>Takes in where the object was at a time. Samples may come late, twice or out of order.</summary>
        public void Add(DateTime at, T place)
        {
            long t = Clock.Ticks(at);
            // A snapshot has the time of its arrival, so what follows it is newer, whatever its time.
            if (snapshot && t <= samples[0].At) samples[0] = (t - Math.Max(delay, DefaultDelay), samples[0].Place, 0);
            snapshot = false;
            if (samples.Count > 0 && t > samples[samples.Count - 1].At)
            {
                if (Adaptive) Follow(t);
                CountSparse(t);
            }

            int i = 0;
            while (i < samples.Count && samples[i].At < t) i++;
            if (i == samples.Count || i > 0 && samples[i].At > t) samples.Insert(i, (t, place, RareInterval));
            else if (samples[samples.Count - 1].At == t) samples[i] = (t, place, samples[i].Interval); // inputs that were held up are used at the same time
            if (samples.Count > MostSamples) samples.RemoveAt(0);
        }

        /// <summary>Returns where to draw the object at a time of the server, <see cref="Client.Now"/>. Before the first sample that is the default.</summary>
        public T At(DateTime now)
        {
            if (samples.Count == 0) return default!;

            long t = Clock.Ticks(now), off = targetLag - lag;
            if (off != 0 && t > drawn)
            {
                double slew = Math.Clamp(Math.Abs(off) / (double)TimeSpan.TicksPerSecond, MinSlew, MaxSlew);
                long limit = (long)(slew * (t - drawn));
                lag += Math.Clamp(off, -limit, limit);
            }
            drawn = t;
            return Shown();
        }

        private T Shown()
        {
            T place = OnPath(drawn - delay - lag);
            if (drawn < glide.Start || drawn >= glide.End) return place;

            float f = (drawn - glide.Start) / (float)(glide.End - glide.Start);
            return between(between(glide.From, glide.To, f), place, f);
        }

        // The place at t by the samples alone.
        private T OnPath(long t)
        {
            while (samples.Count > 2 && samples[1].At <= t) samples.RemoveAt(0);
            if (samples.Count == 1 || t <= samples[0].At) return samples[0].Place;
            if (t <= samples[1].At) return OnLine(t);

            long ahead = Beyond(t - samples[1].At);
            return ahead > 0 ? OnLine(samples[1].At + ahead) : samples[1].Place;
        }

        // The place at t on the line through the first two samples.
        private T OnLine(long t)
        {
            var (a, b) = (samples[0], samples[1]);
            // After a long pause the object stood until shortly before the next sample.
            bool paused = delay > 0 && b.At - a.At > Math.Max(5 * delay, PauseIntervals * b.Interval);
            long from = paused ? b.At - Math.Max(delay, b.Interval) : a.At;
            return between(a.Place, b.Place, Math.Max(0, (t - from) / (float)(b.At - from)));
        }

        // How far beyond its newest sample the object is shown, when that sample is so old.
        private long Beyond(long late)
        {
            // It waits, and comes back.
            if (late >= Coast) return Math.Max(0, Math.Min(5 * delay + Reach - late, Math.Min(Coast, Reach)));

            double braked = late - (2 * Reach - Coast);
            return braked > 0 ? late - (long)(braked * braked / (4 * (Coast - Reach))) : late;
        }

        // Whether a gap between two samples is so long that the object has stood still.
        private bool IsPause(long gap) => gap > Math.Max(MaxInterval, PauseIntervals * RareInterval);

        // Notes whether a sample that is about to become the newest is rare or late.
        private void CountSparse(long at)
        {
            long newest = samples[samples.Count - 1].At;
            bool rare = at - newest > (Adaptive ? BrakesFrom : Math.Max(delay, DefaultDelay) * 3 / 4);
            bool late = drawn - newest > delay;
            sparse = IsPause(at - newest) ? 0 : Math.Clamp(sparse + (rare || late ? 1 : -1), 0, MaxSparse);
        }

        // Adapts to a sample that is about to become the newest.
        private void Follow(long at)
        {
            long newest = samples[samples.Count - 1].At;
            long late = Math.Max(0, drawn - delay - lag - newest);
            bool stalled = late > Coast && late < at - newest + MaxInterval; // or else the sample itself is long overdue

            // A gap that has halted the object is either a new rate or a short stop. It counts as the rate until the
            // next gap tells which.
            long next = interval;
            if (!IsPause(at - newest))
            {
                long gap = Math.Min(at - newest, MaxInterval);
                next = stalled || wasStalled ? gap : interval + (gap - interval) / AveragedGaps;
            }

            bool rare = delay > 0 && next > Math.Max(delay, DefaultDelay) * 3 / 4;
            long target = rare ? 2 * next - delay * 3 / 2 : 0; // this bridges a lost sample

            if (wasStalled && !rare && lag > 0) // it was a stop
            {
                StartGlide(late, MaxGlide);
                lag = 0;
            }
            else if (late > 0)
            {
                StartGlide(late, 2 * late);
                // It goes on from where it has waited.
                if (stalled && target > lag) lag += Math.Min(late - Beyond(late), target - lag);
            }
            interval = next;
            targetLag = target;
            wasStalled = stalled;
        }

        // Starts a glide from where the object was shown last.
        private void StartGlide(long late, long wanted)
        {
            long length = Math.Min(Math.Max(wanted, glide.End - drawn), MaxGlide);
            T from = Shown();
            T to = late > 0 && late < Coast ? OnLine(samples[1].At + Beyond(late) + length) : from;
            glide = (drawn, drawn + length, from, to);
        }
    }
}
