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

        /// <summary>Mono, and so Unity, has the version of the .NET Framework.</summary>
        private static bool OnMono => Environment.Version.Major == 4;

        public static Task<WebSocket> Open(Uri url, CancellationToken cancel) =>
            Open(url, Dns.GetHostAddressesAsync, cancel);

        /// <summary>
        /// Uses ClientWebSocket where that works. On Mono it cannot end a handshake that waits for its answer, and
        /// knows no proxies. On .NET it never gets past a silent address to the next one.
        /// </summary>
        internal static async Task<WebSocket> Open(
            Uri url, Func<string, Task<IPAddress[]>> resolve, CancellationToken cancel)
        {
            if (!OnMono && HasProxy(url)) return await OpenByRuntime(url, cancel).ConfigureAwait(false);

            var addresses = await resolve(url.IdnHost).ConfigureAwait(false);
            if (!OnMono && addresses.Length == 1) return await OpenByRuntime(url, cancel).ConfigureAwait(false);

            var connection = await Dialer.Connect(addresses, url.Port, cancel).ConfigureAwait(false);
            return await Upgrade(connection, url, cancel).ConfigureAwait(false);
        }

        /// <summary>Whether a host accepts a TCP connection. Behind a proxy that is assumed.</summary>
        public static async Task<bool> Accepts(Uri url, CancellationToken cancel)
        {
            try
            {
                if (!OnMono && HasProxy(url)) return true;

                var addresses = await Dns.GetHostAddressesAsync(url.IdnHost).ConfigureAwait(false);
                using var probe = await Dialer.Connect(addresses, url.Port, cancel).ConfigureAwait(false);
                return true;
            }
            catch (Exception)
            {
                return false; // the attempt beside the probe reports the cause
            }
        }

        private static bool HasProxy(Uri url)
        {
            if (url.IsLoopback) return false;

            var proxy = WebRequest.GetSystemWebProxy();
            return !proxy.IsBypassed(url) && proxy.GetProxy(url) is { } via && via != url;
        }

        private static async Task<WebSocket> OpenByRuntime(Uri url, CancellationToken cancel)
        {
            var socket = new ClientWebSocket();
            cancel.Register(socket.Dispose);
            if (url.IsLoopback) socket.Options.Proxy = null;
            socket.Options.KeepAliveInterval = TimeSpan.Zero; // the session has its own heartbeat
            await socket.ConnectAsync(url, cancel).ConfigureAwait(false);
            return socket;
        }

        private static async Task<WebSocket> Upgrade(Socket connection, Uri url, CancellationToken cancel)
        {
            Stream stream = new NetworkStream(connection, true);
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

            string answer = await ReadAnswer(stream, cancel).ConfigureAwait(false);
            if (!OnMono && answer.StartsWith("HTTP/1.1 3", StringComparison.Ordinal))
            {
                stream.Dispose();
                return await OpenByRuntime(url, cancel).ConfigureAwait(false); // which follows redirects
            }

            Check(answer, key);
            var socket = WebSocket.CreateFromStream(stream, false, null, TimeSpan.Zero);
            cancel.Register(socket.Dispose);
            return socket;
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
