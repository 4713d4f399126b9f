#if UNITY_WEBGL && !UNITY_EDITOR
#nullable enable
using System;
using System.Runtime.InteropServices;
using System.Text;

namespace Otpd
{
    /// <summary>The browser's WebSocket, in a WebGL build of Unity. That has neither sockets nor threads, so all waits in the browser until it is polled.</summary>
    internal sealed partial class BrowserConnection : IConnection // the tests add the imports' stand-in
    {
        /// <summary>How many bytes may wait in the browser: two of the largest frames. The server pauses a game that has stopped long before that.</summary>
        private const int MostUnread = 32 << 20;
        private const int LongestText = 512;

        private readonly int id;
        private bool disposed;
        private (int, string) closure; // once it is disposed

        public BrowserConnection(Uri url)
        {
            byte[] text = Encoding.UTF8.GetBytes(url.AbsoluteUri);
            id = Jslib.OtpdOpen(ref text[0], text.Length, MostUnread);
        }

        public ConnectionState State => disposed ? ConnectionState.Closed : (ConnectionState)Jslib.OtpdState(id);

        public (int Code, string Text) Closure => disposed ? closure : ReadClosure();

        public void Send(ReadOnlySpan<byte> bytes)
        {
            if (!disposed && !bytes.IsEmpty) Jslib.OtpdSend(id, ref MemoryMarshal.GetReference(bytes), bytes.Length);
        }

        public int Receive(Span<byte> buffer) => disposed || buffer.IsEmpty ? 0 : Jslib.OtpdReceive(id, ref buffer[0], buffer.Length);

        public void Dispose()
        {
            if (disposed) return;
            (closure, disposed) = (ReadClosure(), true);
            Jslib.OtpdClose(id);
        }

        private (int, string) ReadClosure()
        {
            byte[] text = new byte[LongestText];
            return (Jslib.OtpdCloseCode(id), Encoding.UTF8.GetString(text, 0, Jslib.OtpdCloseText(id, ref text[0], text.Length)));
        }
    }
}
#endif
