#nullable enable
using System;

namespace Otpd
{
    /// <summary>The server's time. Each answer to a ping bounds the difference of the clocks, and all of them together decide.</summary>
    internal sealed class Clock
    {
        /// <summary>How far two clocks are trusted to run apart: 50 millionths.</summary>
        private const double Drift = 5e-5;

        private double low = double.NegativeInfinity, high = double.PositiveInfinity, at;
        private double offset; // before the first sample, that of the machine's own clock

        public Clock(double now) => offset = Ticks(DateTime.UtcNow) / (double)TimeSpan.TicksPerMillisecond - now;

        /// <summary>Of the last ping, without the time at the server; null before the first answer.</summary>
        public double? RoundTrip { get; private set; }

        /// <summary>Ticks since 1970. A time without a kind counts as UTC.</summary>
        public static long Ticks(DateTime time) => (time.Kind == DateTimeKind.Local ? time.ToUniversalTime() : time).Ticks - DateTime.UnixEpoch.Ticks;

        /// <summary>A ping left at t1 and was answered at t4 by the local clock. It came at t2 and left at t3 by the server's.</summary>
        public void Sample(double t1, double t2, double t3, double t4)
        {
            if (t4 < t1 || t3 < t2) return;
            double wide = (t4 - at) * Drift;
            (low, high, at) = (Math.Max(t3 - t4, low - wide), Math.Min(t2 - t1, high + wide), t4);
            if (low > high) (low, high) = (t3 - t4, t2 - t1); // a clock has jumped
            offset = (low + high) / 2;
            RoundTrip = Math.Max(0, t4 - t1 - (t3 - t2));
        }

        public Reading Read(double local) => new(local, local + offset, RoundTrip ?? 0);

        public DateTime Time(double local) => DateTime.UnixEpoch.AddTicks((long)((local + offset) * TimeSpan.TicksPerMillisecond));
    }
}
