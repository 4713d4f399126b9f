#nullable enable
using System;
using System.Linq;
using System.Net.Http;
using System.Threading.Tasks;

namespace Otpd
{
    /// <summary>The addresses of servers. Inside the library each is a ws: or wss: URL that ends with a slash.</summary>
    internal static class Address
    {
        /// <summary>Normalizes a URL or a <c>host:port</c>. Only a development server has no certificate, and on another machine it needs <c>ws://</c>.</summary>
        public static Uri Parse(string text)
        {
            bool hasScheme = text.Contains("://");
            if (!Uri.TryCreate(hasScheme ? text : "ws://" + text, UriKind.Absolute, out var url) || url.Scheme is not ("ws" or "wss" or "http" or "https") || url.Host == "")
            {
                throw new ArgumentException($"\"{text}\" is not a server address. Use one such as wss://play.example.com:7198.");
            }
            if (!hasScheme && !url.IsLoopback) url = new Uri("wss://" + text);
            return new Uri($"{(url.Scheme is "ws" or "http" ? "ws" : "wss")}://{url.Authority}{url.AbsolutePath.TrimEnd('/')}/");
        }

        /// <summary>Resolves an address that a server has named. A <c>host:port</c> keeps the scheme and the path of that server.</summary>
        public static Uri Beside(Uri server, string to) => Parse(to.Contains('/') ? new Uri(server, to).AbsoluteUri : $"{server.Scheme}://{to}{server.AbsolutePath}");

#if !UNITY_WEBGL || UNITY_EDITOR
        /// <summary>Asks a daemon for the addresses of its cluster. There are none if it does not tell.</summary>
        public static async Task<Uri[]> Cluster(Uri server, string pin)
        {
            try
            {
                var request = pin == "" ? Agents(server) : NativeConnection.Agents(server, pin);
                string list = await request.ConfigureAwait(false);
                return Schema.Texts(Json.Parse(list)).Select(to => Beside(server, to)).ToArray();
            }
            catch (Exception)
            {
                return Array.Empty<Uri>();
            }
        }

        private static async Task<string> Agents(Uri server)
        {
            using var http = new HttpClient(new HttpClientHandler { UseProxy = !server.IsLoopback })
            {
                Timeout = TimeSpan.FromSeconds(10),
                MaxResponseContentBufferSize = 1 << 20,
            };
            var url = new Uri("http" + server.AbsoluteUri.Substring("ws".Length) + "agents");
            return await http.GetStringAsync(url).ConfigureAwait(false);
        }
#endif
    }
}
