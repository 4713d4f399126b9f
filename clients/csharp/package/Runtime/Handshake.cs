#if !UNITY_WEBGL || UNITY_EDITOR
#nullable enable
using System;
using System.IO;
using System.Linq;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Net.WebSockets;
using System.Security.Cryptography;
using System.Text;
using System.Threading;
using System.Threading.Tasks;

namespace Otpd
{
    /// <summary>Opens WebSockets. Cancelling the token closes the socket, during the handshake or at any later time.</summary>
    internal static class Handshake
    {
        private const int LongestAnswer = 16 << 10;
        /// <summary>RFC 6455, 1.3.</summary>
        private const string KeySuffix = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";

        public static async Task<WebSocket> Open(Uri url, CancellationToken cancel)
        {
            // Mono, and so Unity, has the version of the .NET Framework. Its ClientWebSocket cannot end a handshake that waits for its answer.
            if (Environment.Version.Major == 4) return await OpenOnMono(url, cancel).ConfigureAwait(false);
            var socket = new ClientWebSocket();
            cancel.Register(socket.Dispose);
            if (url.IsLoopback) socket.Options.Proxy = null;
            socket.Options.KeepAliveInterval = TimeSpan.Zero; // the session has its own heartbeat
            await socket.ConnectAsync(url, cancel).ConfigureAwait(false);
            return socket;
        }

        /// <summary>Like Mono's ClientWebSocket, it uses no proxy.</summary>
        private static async Task<WebSocket> OpenOnMono(Uri url, CancellationToken cancel)
        {
            Stream stream = new NetworkStream(await Connect(url, cancel).ConfigureAwait(false), true);
            if (url.Scheme == "wss")
            {
                var tls = new SslStream(stream);
                await tls.AuthenticateAsClientAsync(url.IdnHost).ConfigureAwait(false);
                stream = tls;
            }
            string key = Convert.ToBase64String(Guid.NewGuid().ToByteArray());
            string host = (url.HostNameType == UriHostNameType.IPv6 ? url.Host : url.IdnHost) + (url.IsDefaultPort ? "" : $":{url.Port}");
            string request = $"GET {url.PathAndQuery} HTTP/1.1\r\nHost: {host}\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
                + $"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: {key}\r\n\r\n";
            await stream.WriteAsync(Encoding.ASCII.GetBytes(request), cancel).ConfigureAwait(false);
            Check(await ReadAnswer(stream, cancel).ConfigureAwait(false), key);
            var socket = WebSocket.CreateFromStream(stream, false, null, TimeSpan.Zero);
            cancel.Register(socket.Dispose);
            return socket;
        }

        private static async Task<Socket> Connect(Uri url, CancellationToken cancel)
        {
            var failure = new SocketException((int)SocketError.HostNotFound);
            foreach (var address in await Dns.GetHostAddressesAsync(url.IdnHost).ConfigureAwait(false))
            {
                Socket? socket = null;
                try
                {
                    socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
                    cancel.Register(socket.Dispose);
                    await socket.ConnectAsync(address, url.Port).ConfigureAwait(false);
                    return socket;
                }
                catch (SocketException e)
                {
                    socket?.Dispose();
                    failure = e;
                }
            }
            throw failure;
        }

        /// <summary>Reads the status line and the headers, and not a byte more: a frame may follow.</summary>
        internal static async Task<string> ReadAnswer(Stream stream, CancellationToken cancel)
        {
            byte[] b = new byte[LongestAnswer];
            for (int n = 0; n < b.Length && await stream.ReadAsync(b.AsMemory(n, 1), cancel).ConfigureAwait(false) > 0; n++)
            {
                if (n > 1 && b[n] == '\n' && b[n - 1] == '\r' && b[n - 2] == '\n') return Encoding.ASCII.GetString(b, 0, n - 1);
            }
            throw new WebSocketException("The server's answer is not HTTP.");
        }

        internal static void Check(string answer, string key)
        {
            string[] lines = answer.Split("\r\n");
            if (!lines[0].StartsWith("HTTP/1.1 101", StringComparison.Ordinal)) throw new WebSocketException($"The server opens no WebSocket: {lines[0]}");
#pragma warning disable CA5350 // the protocol says SHA-1, and keeps no secret with it
            using var sha = SHA1.Create();
#pragma warning restore CA5350
            string accept = Convert.ToBase64String(sha.ComputeHash(Encoding.ASCII.GetBytes(key + KeySuffix)));
            const string Header = "Sec-WebSocket-Accept:";
            if (!lines.Any(line => line.StartsWith(Header, StringComparison.OrdinalIgnoreCase) && line.Substring(Header.Length).Trim() == accept))
            {
                throw new WebSocketException("The server has not accepted the WebSocket's key.");
            }
        }
    }
}
#endif
