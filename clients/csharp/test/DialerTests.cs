#nullable enable
using System;
using System.Linq;
using System.Net;
using System.Net.Sockets;
using System.Threading;
using System.Threading.Tasks;
using static Otpd.Tests.UnitTests;

namespace Otpd.Tests
{
    /// <summary>A name with several addresses, on real sockets of loopback.</summary>
    internal static class DialerTests
    {
        private const int Patience = 20_000;

        public static void FamiliesTakeTurns()
        {
            Equal("::1 127.0.0.1 ::2 127.0.0.2 ::3",
                string.Join(" ", Dialer.Interleave(Parse("::1 ::2 ::3 127.0.0.1 127.0.0.2"))));
        }

        /// <summary>The first address is silent, the second refuses, and the third gets the request.</summary>
        public static void SilentAddressIsOvertaken()
        {
            var addresses = Parse("127.0.0.2 127.0.0.3 127.0.0.1");
            using var server = Bind(addresses[2], 0);
            int port = ((IPEndPoint)server.LocalEndPoint).Port;
            server.Listen(1);
            using var refusing = Bind(addresses[1], port);

            // Linux drops the packets for a listener whose backlog is full.
            using var silent = Bind(addresses[0], port);
            silent.Listen(0);
            using var filler = Bind(IPAddress.Loopback, 0);
            filler.Connect(silent.LocalEndPoint);

            using var cancel = new CancellationTokenSource(2 * Patience);
            var stuck = Dialer.Connect(addresses[..2], port, cancel.Token);
            _ = Handshake.Open(new Uri($"ws://localhost:{port}/game/"), _ => Task.FromResult(addresses), cancel.Token);

            var accepted = server.AcceptAsync();
            Check(accepted.Wait(Patience));
            using var stream = new NetworkStream(accepted.Result, true);
            string request = Handshake.ReadAnswer(stream, cancel.Token).Result;
            Check(request.StartsWith($"GET /game/ HTTP/1.1\r\nHost: localhost:{port}\r\n", StringComparison.Ordinal));

            // A silent address may only be slow, so its attempt goes on until the caller gives up.
            Check(!stuck.IsCompleted);
            cancel.Cancel();
            Equal(0, Task.WaitAny(new Task[] { stuck }, Patience));
        }

        private static IPAddress[] Parse(string list) => list.Split(' ').Select(a => IPAddress.Parse(a)).ToArray();

        private static Socket Bind(IPAddress address, int port)
        {
            var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(new IPEndPoint(address, port));
            return socket;
        }
    }
}
