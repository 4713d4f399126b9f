#if !UNITY_WEBGL || UNITY_EDITOR
#nullable enable
using System.Collections.Generic;
using System.Linq;
using System.Net;
using System.Net.Sockets;
using System.Threading;
using System.Threading.Tasks;

namespace Otpd
{
    /// <summary>Connects to a host with several addresses, of which some may be silent (RFC 8305).</summary>
    internal static class Dialer
    {
        /// <summary>For how many milliseconds an attempt runs before the next one starts beside it.</summary>
        private const int HeadStart = 250;

        /// <summary>Returns the socket that connects first. Cancelling the token closes it, also later.</summary>
        public static async Task<Socket> Connect(IPAddress[] addresses, int port, CancellationToken cancel)
        {
            var untried = new Queue<IPAddress>(Interleave(addresses));
            var attempts = new List<Task>();
            var sockets = new List<Socket>();
            var failure = new SocketException((int)SocketError.HostNotFound);

            async Task<Socket> Attempt(IPAddress address)
            {
                var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
                sockets.Add(socket);
                cancel.Register(socket.Dispose);
                await socket.ConnectAsync(address, port).ConfigureAwait(false);
                return socket;
            }

            try
            {
                while (untried.Count > 0 || attempts.Count > 0)
                {
                    if (untried.Count > 0) attempts.Add(Attempt(untried.Dequeue()));

                    var pause = Task.Delay(untried.Count > 0 ? HeadStart : Timeout.Infinite, cancel);
                    var first = await Task.WhenAny(attempts.Append(pause)).ConfigureAwait(false);
                    cancel.ThrowIfCancellationRequested();
                    if (first == pause) continue;

                    attempts.Remove(first);
                    try
                    {
                        var winner = await ((Task<Socket>)first).ConfigureAwait(false);
                        sockets.Remove(winner);
                        return winner;
                    }
                    catch (SocketException e)
                    {
                        failure = e;
                    }
                }
                throw failure;
            }
            finally
            {
                foreach (var loser in sockets) loser.Dispose();

                // Reading the errors of the losers keeps them from being reported as unobserved.
                _ = Task.WhenAll(attempts).ContinueWith(all => all.Exception, TaskScheduler.Default);
            }
        }

        /// <summary>Alternates between IPv6 and IPv4, beginning with the family that the system prefers.</summary>
        internal static IEnumerable<IPAddress> Interleave(IPAddress[] addresses) => addresses
            .GroupBy(address => address.AddressFamily)
            .SelectMany(family => family.Select((address, rank) => (address, rank)))
            .OrderBy(entry => entry.rank)
            .Select(entry => entry.address);
    }
}
#endif
