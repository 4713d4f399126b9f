#nullable enable
using System;

namespace Otpd
{
    /// <summary>The predicted path of the player's own projectile.</summary>
    internal sealed class Flight<T>
    {
        // EntrySlack and two round trips are how long an entry may come after the confirmation of its input.
        private const double EntrySlack = 100;
        // The age at which a flight ends if its input is never confirmed.
        private const double LongestFlight = 2000;
        // How long a projectile takes from its flight to the server's path.
        private const double MergeTime = 100;

        private readonly Func<double, T> path;
        private readonly Func<bool> used; // whether the server has used the input
        private readonly double launched; // by the local clock
        private double expires; // by the local clock
        private double start; // the time on the server's path at which the age is 0
        private double age;

        public Flight(Reading c, DoId parent, Func<double, T> path, Func<bool> used, object volley)
        {
            (Parent, this.path, this.used) = (parent, path, used);
            Volley = volley;
            launched = c.Local;
            expires = c.Local + LongestFlight;
        }

        public DoId Parent { get; }

        /// <summary>It is equal for the projectiles that one object may turn out to be.</summary>
        public object Volley { get; }

        /// <summary>It is one of a volley, and no step of an object has shown which.</summary>
        public bool Undecided { get; set; }

        public T Position => path(age);

        /// <summary>The weight of the server's path, from 0 to 1.</summary>
        public double Merged { get; private set; }

        public T PositionAt(double atAge) => path(atAge);

        /// <summary>Flies on without the server's object. Returns false if that is no longer expected.</summary>
        public bool FlyAlone(Reading c)
        {
            if (used()) expires = Math.Min(expires, c.Local + 2 * c.RoundTrip + EntrySlack);

            age = c.Local - launched;
            return c.Local <= expires;
        }

        /// <summary>Takes in the time of the server's first sample, and returns the lag of the track.</summary>
        public double Match(double now, double first)
        {
            double lag = Math.Min(0, now - first - age);
            start = now - lag - age;
            return lag;
        }

        /// <summary>Whether it has flown as far as a time on the server's path.</summary>
        public bool HasReached(double at) => age >= at - start;

        /// <summary>Flies on to a time on the server's path, and fades to that path once it is ready.</summary>
        public void Merge(double at, double known, double elapsed, bool ready)
        {
            if (Merged > 0 || ready)
            {
                Undecided = false;
                Merged += elapsed / MergeTime;
                at = Math.Min(at, known);
            }
            age = Math.Max(age, at - start);
        }
    }
}
