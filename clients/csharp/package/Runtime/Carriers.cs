#nullable enable
using System;

namespace Otpd
{
    /// <summary>Chooses how a client connects.</summary>
    internal static class Carriers
    {
        public const string Quic = "quic", WebSocket = "websocket";
        /// <summary>A part of the library's error for a server with another certificate.</summary>
        public const string WrongPin = "not the pinned one";

        /// <summary>Returns the function that dials. It throws if that could not check the game's pin.</summary>
        public static Func<Uri, IConnection> Choose(Client game)
        {
            string pin = game.ServerPin;
            if (game.Dial != null)
            {
                if (pin == "") return game.Dial;
                throw new InvalidOperationException("ServerPin cannot be used with Dial. Check the pin there.");
            }

#if UNITY_WEBGL && !UNITY_EDITOR
            if (pin == "") return url => new BrowserConnection(url);
            throw new PlatformNotSupportedException("A browser cannot check ServerPin. Use a public certificate.");
#else
            if (NativeHandle.Unavailable is { } why)
            {
                if (pin == "") return url => new WebSocketConnection(url);
                throw new PlatformNotSupportedException($"ServerPin needs libotpd, which did not load: {why}");
            }

            if (pin != "") return url => new NativeConnection(url, pin);
            return url => new Race(
                game.Session.Loop, new NativeConnection(url, ""), HeadStart(game), () => new WebSocketConnection(url));
#endif
        }

        public static string NameOf(IConnection link)
        {
#if !UNITY_WEBGL || UNITY_EDITOR
            if (link is NativeConnection { Carrier: { } carrier }) return carrier;
#endif
            return WebSocket;
        }

        /// <summary>For how many milliseconds QUIC is tried alone. A short outage must not cost datagrams.</summary>
        private static double HeadStart(Client game) => game.NetworkCarrier switch
        {
            Quic => 4000,
            WebSocket => 0,
            _ => 1000,
        };
    }
}
