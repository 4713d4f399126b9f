#nullable enable
using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading.Tasks;

namespace Otpd
{
    /// <summary>Where and when a session dials again.</summary>
    internal sealed class Search
    {
        /// <summary>Attempts start this often, without waiting for earlier ones.</summary>
        public const double DialEvery = 250;
        /// <summary>After DialHard the interval grows to DialRarely.</summary>
        private const double DialHard = 5000, DialRarely = 2000;
        /// <summary>How soon after the first attempt the session is also sought where it goes on if its daemon has died.</summary>
        private const double DialHeir = 50;
        /// <summary>How long a session dials only its own daemon before it also asks the others.</summary>
        private const double ElsewhereAfter = 3000;
        /// <summary>How often the addresses of the cluster are fetched again. Until there are any, the interval doubles from RefreshSoon.</summary>
        private const double RefreshEvery = 300_000, RefreshSoon = 10_000;

        private readonly Loop loop;
        private readonly Uri[] given;
        private readonly bool roams, asks;
        /// <summary>The daemon that has the session, or had the last one.</summary>
        private Uri at;
        /// <summary>The address of the next attempt, if one is likelier than the rest, and that of the last one.</summary>
        private Uri? first, last;
        /// <summary>Where a draining server has told its players to continue.</summary>
        private Uri? successor;
        private Uri[] others = Array.Empty<Uri>();
        private double refreshed = double.NegativeInfinity, wait = DialEvery, next;
        /// <summary>How long after a fetch the addresses of the cluster are fetched again.</summary>
        private double fresh;
        private double? began;
        private int turn, tries;

        /// <summary>Roams: the game can log in again, so another daemon is of use to it. Asks: it may fetch the addresses of the cluster.</summary>
        public Search(Loop loop, Uri[] given, bool roams, bool asks) => (this.loop, this.given, this.roams, this.asks, at) = (loop, given, roams, asks, given[0]);

        /// <summary>The pin of the daemons, or empty.</summary>
        public string Pin { get; set; } = "";

        /// <summary>Where the session goes on if its daemon dies.</summary>
        public List<Uri> Heirs { get; } = new();

        /// <summary>The addresses for a first connection. Their random order spreads players over the servers.</summary>
        public Uri[] Ways() => successor == null ? Shuffled(given) : Shuffled(given).Prepend(successor).ToArray();

        /// <summary>Returns an address if an attempt is due. Returns: there is a session to return to.</summary>
        public Uri? Due(bool returns)
        {
            double now = loop.Now;
            if (now < next) return null;
            double since = now - (began ??= now);
            if (since > DialHard) wait = Math.Min(2 * wait, DialRarely);
            next = now + (tries == 0 && Heirs.Count > 0 ? DialHeir : wait) * (0.5 + loop.Random.NextDouble());
            var own = Heirs.Prepend(at).ElementAt(tries++ % (Heirs.Count + 1));
            (last, first) = (first ?? (returns && !(roams && since > ElsewhereAfter) ? own : Any()), null);
            return last;
        }

        /// <summary>The session is on a connection to this address, and the daemon answers.</summary>
        public void Found(Uri url)
        {
            if (url != at) (refreshed, successor) = (double.NegativeInfinity, null);
            (at, first, began, wait, tries) = (url, null, null, DialEvery, 0);
        }

        /// <summary>Learns the addresses of the cluster, unless they are fresh. They have to be known before the session's daemon dies.</summary>
        public void Refresh()
        {
            if (roams && asks && loop.Now - refreshed >= fresh) Fetch(at);
        }

        /// <summary>A daemon says that the session is at another one.</summary>
        public void Moved(Uri from, string to)
        {
            first = at = Address.Beside(from, to);
            refreshed = double.NegativeInfinity;
        }

        /// <summary>The daemon is draining, and names where to continue. Empty: it names nothing, or keeps running after all.</summary>
        public void Drains(string to)
        {
            try
            {
                successor = to == "" ? null : Address.Beside(at, to);
            }
            catch (Exception e) when (e is ArgumentException or UriFormatException)
            {
                // The operator's text is not an address. The game gets it all the same.
            }
        }

        /// <summary>Prepares for a new session. It starts where the server said, or else here: at a daemon that has just answered and takes players.</summary>
        public void Restart(Uri? here)
        {
            (first, refreshed) = (successor ?? here, double.NegativeInfinity);
            others = others.Union(Heirs).ToArray(); // they may have joined since the list was fetched
            Heirs.Clear();
        }

        private void Fetch(Uri from)
        {
            (refreshed, fresh) = (loop.Now, Math.Clamp(2 * fresh, RefreshSoon, RefreshEvery));
#if !UNITY_WEBGL || UNITY_EDITOR // a page has neither threads nor HttpClient
            var list = Task.Run(() => Address.Cluster(from, Pin));
            loop.When(() => list.IsCompleted, () =>
            {
                if (list.Result.Length > 0) (others, fresh) = (list.Result, RefreshEvery);
            });
#endif
        }

        private Uri Any()
        {
            // Players may be unable to reach the addresses that the cluster knows, so those get only every other attempt.
            var all = turn++ % 2 == 1 && others.Length > 0 ? others : given.Concat(Heirs).Prepend(successor ?? at).Distinct().ToArray();
            return Array.Find(Shuffled(all), url => url != last) ?? all[0]; // by chance alone a dead one could get many attempts in a row
        }

        private Uri[] Shuffled(Uri[] all) => all.OrderBy(_ => loop.Random.Next()).ToArray();
    }
}
