#nullable enable
using System;

namespace Otpd
{
    /// <summary>The state of an <see cref="IConnection"/>.</summary>
    public enum ConnectionState
    {
        /// <summary>It is being opened.</summary>
        Connecting,
        /// <summary>It carries bytes.</summary>
        Open,
        /// <summary>It has ended, or could not be opened. Bytes that came before can still be received.</summary>
        Closed,
    }

    /// <summary>
    /// A WebSocket with binary messages, as a stream of bytes. Implement it where ClientWebSocket does not work: see <see cref="Client.Dial"/>.
    /// No member may block or throw. Dispose sends what is queued, and then closes.
    /// </summary>
    public interface IConnection : IDisposable
    {
        /// <summary>Its state.</summary>
        ConnectionState State { get; }

        /// <summary>Once it is closed: the WebSocket's close code or 0, and the close reason or what went wrong.</summary>
        (int Code, string Text) Closure { get; }

        /// <summary>Queues a copy of the bytes.</summary>
        void Send(ReadOnlySpan<byte> bytes);

        /// <summary>Takes bytes that have arrived, and returns their number; 0 if there are none.</summary>
        int Receive(Span<byte> buffer);
    }

    /// <summary>A connection that can tell a busy server from a dead path while it is being opened.</summary>
    internal interface IProbing
    {
        /// <summary>Whether the server's machine has accepted the probe.</summary>
        bool Accepted { get; }

        /// <summary>Opens an empty TCP connection to the same address, and closes it again.</summary>
        void Probe(Uri url);
    }
}
