#nullable enable
using System;
using System.IO;
using System.Linq;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Threading;
using static Otpd.Tests.UnitTests;

namespace Otpd.Tests
{
    /// <summary>Which daemons a client knows when it needs a new session.</summary>
    internal static class SearchTests
    {
        public static void FormerHeirIsDialed()
        {
            double now = 0;
            var (given, heir) = (Address.Parse("127.0.0.1:1"), Address.Parse("127.0.0.1:2"));
            var search = new Search(new Loop(e => throw e) { Time = () => now += 1000 }, new[] { given }, true, false);
            search.Heirs.Add(heir);
            search.Restart(null);
            Equal(0, search.Heirs.Count);
            Check(Enumerable.Range(0, 4).Any(_ => search.Due(false) == heir));
        }

        public static void ClusterIsAskedForUntilItIsKnown()
        {
            double now = 0;
            var listener = new TcpListener(IPAddress.Loopback, 0);
            listener.Start();
            var loop = new Loop(e => throw e) { Time = () => now };
            var search = new Search(loop, new[] { Address.Parse(listener.LocalEndpoint.ToString()!) }, true, true);
            foreach (var (seconds, list) in new[] { (0, "[]"), (10, "no JSON"), (30, "[\"//127.0.0.1:2/\"]") })
            {
                now = seconds * 1000;
                search.Refresh();
                var asked = listener.AcceptTcpClientAsync();
                Check(asked.Wait(TimeSpan.FromSeconds(30)));
                using var peer = asked.Result;
                var request = new StreamReader(peer.GetStream());
                while (request.ReadLine() is { Length: > 0 }) { }
                peer.GetStream().Write(Encoding.ASCII.GetBytes($"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: {list.Length}\r\n\r\n{list}"));
            }
            listener.Stop();
            Check(SpinWait.SpinUntil(() =>
            {
                now += 1000;
                loop.Settle();
                return search.Due(false)?.Port == 2;
            }, TimeSpan.FromSeconds(30)));
        }
    }
}
