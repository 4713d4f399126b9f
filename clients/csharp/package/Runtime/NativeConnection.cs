#if !UNITY_WEBGL || UNITY_EDITOR
#nullable enable
using System;
using System.Text;
using System.Threading.Tasks;

namespace Otpd
{
    /// <summary>A connection through libotpd. Values from datagrams come as <see cref="Frame.Datagram"/>.</summary>
    internal sealed class NativeConnection : IConnection, IProbing
    {
        private readonly NativeHandle handle;
        /// <summary>The rest of the last message.</summary>
        private ReadOnlyMemory<byte> unread;
        /// <summary>Why this side has ended the connection.</summary>
        private string? failure;

        public NativeConnection(Uri url, string pin)
        {
            handle = new NativeHandle(url, pin);
            if (handle.IsInvalid) failure = $"libotpd cannot open another connection (error {handle.Number}).";
        }

        public ConnectionState State => handle.State;

        /// <summary>Null if it has never opened.</summary>
        public string? Carrier => handle.Info()["carrier"]?.Text;

        public bool Accepted => handle.Info()["accepted"]?.Text == "true";

        public (int Code, string Text) Closure
        {
            get
            {
                var info = handle.Info();
                int code = info["reason"] is { } reason ? Line.FirstReason + (int)reason.Number : 0;
                return (code, failure ?? info["error"]?.Text ?? "");
            }
        }

        /// <summary>Returns a daemon's answer to /agents, or nothing. The library limits its time and size.</summary>
        public static async Task<string> Agents(Uri server, string pin)
        {
            using var request = new NativeHandle(server, pin, agents: true);
            while (request.State != ConnectionState.Closed)
            {
                var body = request.Receive();
                if (!body.IsEmpty) return Encoding.UTF8.GetString(body.Span);

                await Task.Delay(20).ConfigureAwait(false);
            }
            return "";
        }

        /// <summary>The library probes by itself.</summary>
        public void Probe(Uri url) { }

        public void Send(ReadOnlySpan<byte> bytes)
        {
            int status = handle.Send(bytes);
            if (status is 0 or NativeHandle.Ended) return;

            // No later frame may pass. The line has kept them all, and sends them again on its next connection.
            failure ??= $"libotpd cannot queue {bytes.Length} more bytes (error {status}).";
            handle.Dispose();
        }

        public int Receive(Span<byte> buffer)
        {
            if (unread.IsEmpty) unread = handle.Receive();

            int n = Math.Min(buffer.Length, unread.Length);
            unread.Span.Slice(0, n).CopyTo(buffer);
            unread = unread.Slice(n);
            return n;
        }

        public void Dispose() => handle.Dispose();
    }
}
#endif
