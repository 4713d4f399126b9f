#nullable enable
using System;
using System.Collections.Generic;

namespace Otpd
{
    /// <summary>Measures the delay that a link needs. While nothing moves, it keeps its result.</summary>
    internal sealed class Gauge
    {
        // The gauge sums up the samples of each period, of which it reads at most MaxAges, and keeps the last periods.
        private const int Period = 250, Periods = 16, MaxAges = 512;
        // How much older than a round trip a sample counts at most. Beyond that, this link is not the cause.
        private const double AgeSlack = 150;
        // The reserve is the part of the delay that waits for the next sample, and for the one after a lost one.
        private const double FirstReserve = 100, MaxReserve = 250, MaxDelay = 1000;
        // A reserve beyond the first must not make a shot older than this on arrival. The server rewinds by 500.
        private const double MaxShotAge = 450;

        // The current period: the ages of its samples, and their longest interval.
        private readonly List<double> arrivals = new(MaxAges);
        private double began, longest;

        // One number for each past period, oldest first, and what counts of them.
        private readonly List<double> ages = new(Periods), reserves = new(Periods);
        private double usualAge, usualReserve = FirstReserve;

        private readonly List<double> sorted = new(MaxAges);

        public void Add(Reading c, double age, double interval)
        {
            if (arrivals.Count > 0 && c.Local - began >= Period) EndPeriod();
            if (arrivals.Count == 0) began = c.Local;

            if (arrivals.Count < MaxAges) arrivals.Add(Math.Clamp(age, 0, c.RoundTrip + AgeSlack));
            longest = Math.Max(longest, interval);
        }

        /// <summary>How old a slow sample is when it arrives.</summary>
        public double Age(Reading c) => ages.Count == 0 ? c.RoundTrip / 2 : usualAge;

        public double Delay(Reading c)
        {
            double room = Math.Max(MaxShotAge - c.RoundTrip / 2 - Age(c), FirstReserve);
            return Math.Min(Age(c) + Math.Min(usualReserve, room), MaxDelay);
        }

        private void EndPeriod()
        {
            if (ages.Count == Periods)
            {
                ages.RemoveAt(0);
                reserves.RemoveAt(0);
            }
            ages.Add(High(arrivals));
            reserves.Add(Math.Min(2 * longest, MaxReserve));

            usualAge = High(ages);
            usualReserve = High(reserves);
            arrivals.Clear();
            longest = 0;
        }

        /// <summary>The greatest number without the top eighth. It avoids List.Sort, which may allocate.</summary>
        private double High(List<double> numbers)
        {
            sorted.Clear();
            foreach (double n in numbers)
            {
                int i = sorted.BinarySearch(n);
                sorted.Insert(i < 0 ? ~i : i, n);
            }
            return sorted[sorted.Count - 1 - sorted.Count / 8];
        }
    }
}
