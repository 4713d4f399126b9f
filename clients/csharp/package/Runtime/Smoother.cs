#nullable enable
using System;
using System.Collections.Generic;

namespace Otpd
{
    /// <summary>
    /// Gives the place of a moving object between its updates. Samples carry the server's time at which they were true. The object is shown a
    /// little late, so that there nearly always is a sample on either side.
    /// </summary>
    public sealed class Smoother<T>
    {
        private const int MostSamples = 32;
        private const long DefaultDelay = 200 * TimeSpan.TicksPerMillisecond;

        private readonly List<(long At, T Place)> samples = new(MostSamples + 1);
        private readonly Func<T, T, float, T> between;
        private readonly long delay;
        private bool snapshot; // the only sample is from Set

        /// <summary>Makes a smoother without samples.</summary>
        /// <param name="between">The place at a fraction of the way from a to b, such as Vector3.LerpUnclamped. It is a little above 1 when a sample is late.</param>
        /// <param name="delay">How late the object is shown. The default is 200 ms.</param>
        public Smoother(Func<T, T, float, T> between, TimeSpan? delay = null) => (this.between, this.delay) = (between, delay?.Ticks ?? DefaultDelay);

        /// <summary>Puts the object to a place where it stands, as when it enters.</summary>
        public void Set(DateTime at, T place)
        {
            samples.Clear();
            samples.Add((Clock.Ticks(at), place));
            snapshot = true;
        }

        /// <summary>Takes in where the object was at a time. Samples may come late, twice or out of order.</summary>
        public void Add(DateTime at, T place)
        {
            long t = Clock.Ticks(at);
            // A snapshot has the time of its arrival, so what follows it is newer, whatever its time.
            if (snapshot && t <= samples[0].At) samples[0] = (t - Math.Max(delay, DefaultDelay), samples[0].Place);
            snapshot = false;
            int i = 0;
            while (i < samples.Count && samples[i].At < t) i++;
            if (i == samples.Count || i > 0 && samples[i].At > t) samples.Insert(i, (t, place));
            else if (samples[samples.Count - 1].At == t) samples[i] = (t, place); // inputs that were held up are used at the same time
            if (samples.Count > MostSamples) samples.RemoveAt(0);
        }

        /// <summary>Returns where to draw the object at a time of the server, <see cref="Client.Now"/>. Before the first sample that is the default.</summary>
        public T At(DateTime now)
        {
            long t = Clock.Ticks(now) - delay;
            while (samples.Count > 2 && samples[1].At <= t) samples.RemoveAt(0);
            if (samples.Count == 0) return default!;
            if (samples.Count == 1 || t <= samples[0].At) return samples[0].Place;
            var (a, b) = (samples[0], samples[1]);
            // After a long pause the object stood until shortly before the next sample.
            long from = delay > 0 && b.At - a.At > 5 * delay ? b.At - delay : a.At;
            float length = b.At - from;
            if (t <= b.At) return between(a.Place, b.Place, Math.Max(0, (t - from) / length));
            // Without a next sample it goes on for a moment, and then returns to the last one.
            long late = t - b.At, ahead = Math.Min(Math.Min(late, delay), 6 * delay - late);
            return ahead > 0 ? between(a.Place, b.Place, 1 + ahead / length) : b.Place;
        }
    }
}
