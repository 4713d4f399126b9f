#nullable enable
using Game;
using System;
using System.IO;
using System.Linq;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Threading.Tasks;
using static Otpd.Tests.UnitTests;

namespace Otpd.Tests
{
    /// <summary>What the conformance suite does not show of libotpd.</summary>
    internal static class NativeTests
    {
        private static readonly string WrongPin = new('a', 64);

        /// <summary>Only Mono has domains, and only .NET makes certificates.</summary>
        public static Action[] ForThisProcess()
        {
            if (Program.Native == null) return new Action[] { PinNeedsTheLibrary };

            bool mono = Type.GetType("Mono.Runtime") != null;
            return new Action[]
            {
                FullQueueEndsTheConnection, EmptyPollAllocatesNothing,
                mono ? UnloadedDomainLeavesNoConnection : PinIsChecked,
            };
        }

        private static UdpClient SilentServer() => new(new IPEndPoint(IPAddress.Loopback, 0));

        private static Uri UrlOf(Socket server) => new($"ws://{server.LocalEndPoint}/");

        private static void PinNeedsTheLibrary()
        {
            using var server = SilentServer();
            using var client = new GameClient { ServerPin = WrongPin };
            string error = Thrown(() => client.Connect(UrlOf(server.Client).AbsoluteUri));
            Check(error.StartsWith("ServerPin needs libotpd", StringComparison.Ordinal));
        }

        private static void FullQueueEndsTheConnection()
        {
            using var server = SilentServer();
            using var link = new NativeConnection(UrlOf(server.Client), "");
            byte[] frame = Script.Encode(Frame.Visit, new byte[1 << 20]);

            link.Send(frame);
            Equal(ConnectionState.Connecting, link.State);

            for (int i = 0; i < 16; i++) link.Send(frame);
            Equal(ConnectionState.Closed, link.State);
            Equal((0, $"libotpd cannot queue {frame.Length} more bytes (error -3)."), link.Closure);
            Equal(0, link.Receive(frame));
        }

        private static void EmptyPollAllocatesNothing()
        {
            using var server = SilentServer();
            using var link = new NativeConnection(UrlOf(server.Client), "");
            byte[] frame = Script.Encode(Frame.Ping, 1);

            long before = 0;
            for (int i = 0; i < 200; i++)
            {
                if (i == 100) before = GC.GetAllocatedBytesForCurrentThread();
                link.Send(frame);
                _ = (link.State, link.Receive(frame));
            }
            Equal(before, GC.GetAllocatedBytesForCurrentThread());
        }

        /// <summary>Unity's editor reloads the game's domain whenever a script has changed.</summary>
        private static void UnloadedDomainLeavesNoConnection()
        {
            using var server = SilentServer();
            for (int reload = 0; reload < 5; reload++)
            {
                var domain = AppDomain.CreateDomain("play");
                var type = typeof(CarelessGame);
                var create = typeof(AppDomain).GetMethod( // netstandard lacks it
                    "CreateInstanceAndUnwrap", new[] { typeof(string), typeof(string) });
                var game = (CarelessGame)create.Invoke(domain, List(type.Assembly.FullName, type.FullName));

                int handle = game.Connect(UrlOf(server.Client));
                Equal(ConnectionState.Connecting, NativeHandle.StateOf(handle));
                AppDomain.Unload(domain);
                Equal(ConnectionState.Closed, NativeHandle.StateOf(handle));
            }
        }

        private static void PinIsChecked()
        {
            using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
            using var certificate = new CertificateRequest("CN=test", key, HashAlgorithmName.SHA256)
                .CreateSelfSigned(DateTimeOffset.Now.AddDays(-1), DateTimeOffset.Now.AddDays(1));
            var server = new TcpListener(IPAddress.Loopback, 0);
            server.Start();

            string Fetch(string pin)
            {
                _ = Task.Run(() => AnswerOnce(server, certificate));
                return string.Concat(Address.Cluster(UrlOf(server.Server), pin).Result.Select(url => url.Authority));
            }
            Equal("127.0.0.1:2", Fetch(certificate.GetCertHashString(HashAlgorithmName.SHA256)));
            Equal("", Fetch(WrongPin));

            _ = Task.Run(() => AnswerOnce(server, certificate));
            using var client = new GameClient { ServerPin = WrongPin };
            string address = UrlOf(server.Server) + "game/"; // with a path, nothing waits for QUIC
            string error = Thrown(() => client.Run(() => client.Connect(address)));
            Equal((error, true), (error, error.Contains("does not match ServerPin")));
            server.Stop();
        }

        private static void AnswerOnce(TcpListener server, X509Certificate certificate)
        {
            using var client = server.AcceptTcpClient();
            using var tls = new SslStream(client.GetStream());
            tls.AuthenticateAsServer(certificate);

            using var request = new StreamReader(tls);
            while (request.ReadLine() is { Length: > 0 }) { }
            tls.Write(Encoding.UTF8.GetBytes("HTTP/1.1 200 OK\r\nContent-Length: 15\r\n\r\n[\"127.0.0.1:2\"]"));
        }

#pragma warning disable CA1001 // It never closes its connection.
        private sealed class CarelessGame : MarshalByRefObject
        {
            private NativeHandle? handle;

            public int Connect(Uri url)
            {
                handle = new NativeHandle(url, "");
                return handle.Number;
            }
        }
#pragma warning restore CA1001
    }
}
