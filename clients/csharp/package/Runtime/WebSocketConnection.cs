#if !UNITY_WEBGL || UNITY_EDITOR
#nullable enable
using System;
using System.Net.WebSockets;
using System.Threading;
using System.Threading.Tasks;

namespace Otpd
{
    /// <summary>The runtime's WebSocket. It reads on the thread pool, and touches nothing but its own buffers there.</summary>
    internal sealed class WebSocketConnection : IConnection, IProbing
    {
        /// <summary>Reading pauses while the game has not taken this many bytes. The server then holds updates back.</summary>
        private const int MostUnread = 4 << 20;
        /// <summary>How many milliseconds a closed connection has to send the rest.</summary>
        public const int Lingers = 3000;

        /// <summary>Closes the socket, also during its handshake.</summary>
        private readonly CancellationTokenSource abort = new();
        private readonly object mutex = new();
        // Guarded by mutex.
        private readonly Writer unread = new();
        private Writer queued = new(), sending = new();
        private int taken; // of unread
        private bool pumping, disposed;
        private volatile ConnectionState state;
        private WebSocket socket = null!; // set before the state is Open
        private Task<bool>? probe; // used by the game's thread only

        public WebSocketConnection(Uri url) => Task.Run(() => Read(url));

        public ConnectionState State => state;

        public (int Code, string Text) Closure { get; private set; } = (0, "");

        public bool Accepted => probe is { IsCompleted: true } && probe.Result;

        public void Probe(Uri url) => probe = Task.Run(() => Handshake.Accepts(url, abort.Token));

        public void Send(ReadOnlySpan<byte> bytes)
        {
            if (socket == null) return; // the handshake has failed
            lock (mutex) queued.Raw(bytes);
            StartPump();
        }

        public int Receive(Span<byte> buffer)
        {
            lock (mutex)
            {
                int n = Math.Min(buffer.Length, unread.Length - taken);
                unread.Span.Slice(taken, n).CopyTo(buffer);
                taken += n;
                if (taken < unread.Length / 2) return n;
                unread.Drop(taken);
                taken = 0;
                return n;
            }
        }

        public void Dispose()
        {
            lock (mutex) disposed = true;
            if (state == ConnectionState.Open) StartPump();
            _ = Task.Delay(state == ConnectionState.Open ? Lingers : 0).ContinueWith(_ => abort.Cancel(), TaskScheduler.Default);
        }

        private async Task Read(Uri url)
        {
            try
            {
                socket = await Handshake.Open(url, abort.Token).ConfigureAwait(false);
                state = ConnectionState.Open;
                byte[] chunk = new byte[32 << 10];
                while (true)
                {
                    var got = await socket.ReceiveAsync(chunk.AsMemory(), CancellationToken.None).ConfigureAwait(false);
                    if (got.MessageType == WebSocketMessageType.Close) break;
                    while (!Keep(chunk, got.Count)) await Task.Delay(10).ConfigureAwait(false);
                }
                Closure = ((int?)socket.CloseStatus ?? 0, socket.CloseStatusDescription ?? "");
            }
            catch (Exception e)
            {
                Closure = (0, e.GetBaseException().Message);
            }
            state = ConnectionState.Closed;
        }

        private bool Keep(byte[] chunk, int n)
        {
            lock (mutex)
            {
                if (disposed) return true;
                if (unread.Length - taken > MostUnread) return false;
                unread.Raw(chunk.AsSpan(0, n));
                return true;
            }
        }

        private void StartPump()
        {
            lock (mutex)
            {
                if (pumping) return;
                pumping = true;
            }
            _ = Pump();
        }

        /// <summary>Sends until nothing is queued. It begins on the game's thread, so a frame usually leaves at once.</summary>
        private async Task Pump()
        {
            try
            {
                while (true)
                {
                    lock (mutex)
                    {
                        if (queued.Length == 0 && disposed) break;
                        pumping = queued.Length > 0;
                        if (!pumping) return;
                        (queued, sending) = (sending.Clear(), queued);
                    }
                    await socket.SendAsync(sending.Memory, WebSocketMessageType.Binary, true, CancellationToken.None).ConfigureAwait(false);
                }
                await socket.CloseOutputAsync(WebSocketCloseStatus.NormalClosure, "", CancellationToken.None).ConfigureAwait(false);
            }
            catch (Exception)
            {
                // Read fails, too, once it has taken what the server sent before.
            }
        }
    }
}
#endif
