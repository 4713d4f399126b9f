#nullable enable
using System;

namespace Otpd
{
    /// <summary>An attempt by QUIC, with a WebSocket beside it if that fails or is slow. The first one wins.</summary>
    internal sealed class Race : IConnection, IProbing
    {
        private readonly Loop loop;
        private readonly IConnection quic;
        private readonly Func<IConnection> dialFallback;
        private readonly double fallbackAt;
        private IConnection? fallback;
        private Uri? probed;

        public Race(Loop loop, IConnection quic, double headStart, Func<IConnection> dialFallback)
        {
            (this.loop, this.quic, this.dialFallback) = (loop, quic, dialFallback);
            fallbackAt = loop.Now + headStart;
        }

        /// <summary>The connection that has opened, or the WebSocket that has failed. Null until then.</summary>
        public IConnection? Winner { get; private set; }

        /// <summary>Reading it drives the race.</summary>
        public ConnectionState State
        {
            get
            {
                Winner ??= Decide();
                return Winner?.State ?? ConnectionState.Connecting;
            }
        }

        public (int Code, string Text) Closure => Winner?.Closure ?? (0, "");

        public bool Accepted => quic is IProbing { Accepted: true } || fallback is IProbing { Accepted: true };

        public void Probe(Uri url) => probed = url;

        public void Send(ReadOnlySpan<byte> bytes) => Winner!.Send(bytes);

        public int Receive(Span<byte> buffer) => Winner?.Receive(buffer) ?? 0;

        public void Dispose()
        {
            quic.Dispose();
            fallback?.Dispose();
        }

        private IConnection? Decide()
        {
            var state = quic.State;
            bool ejected = state == ConnectionState.Closed && quic.Closure.Code > Line.FirstReason;
            if (state == ConnectionState.Open || ejected)
            {
                fallback?.Dispose();
                return quic;
            }

            if (fallback == null && (state == ConnectionState.Closed || loop.Now >= fallbackAt))
            {
                fallback = dialFallback();
                if (probed != null) (fallback as IProbing)?.Probe(probed);
            }
            if (fallback == null || fallback.State == ConnectionState.Connecting) return null;

            quic.Dispose();
            return fallback;
        }
    }
}
