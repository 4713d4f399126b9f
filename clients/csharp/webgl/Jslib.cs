#nullable enable
using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using System.Text;

namespace Otpd
{
    internal sealed partial class BrowserConnection
    {
        /// <summary>Hides the imports of the same name. Like the real functions, it throws for the id of a closed socket.</summary>
        internal static class Jslib
        {
            public static List<Socket> Sockets { get; } = new();

            public static int OtpdOpen(ref byte url, int length, int mostUnread)
            {
                Sockets.Add(new Socket { Url = Encoding.UTF8.GetString(MemoryMarshal.CreateSpan(ref url, length)) });
                return Sockets.Count;
            }

            public static int OtpdState(int id) => Find(id).State;

            public static int OtpdCloseCode(int id) => Find(id).Code;

            public static int OtpdCloseText(int id, ref byte buffer, int room) => Encoding.UTF8.GetBytes(Find(id).Text, MemoryMarshal.CreateSpan(ref buffer, room));

            public static void OtpdSend(int id, ref byte bytes, int length) => Find(id).Up.Raw(MemoryMarshal.CreateSpan(ref bytes, length));

            public static int OtpdReceive(int id, ref byte buffer, int room)
            {
                var down = Find(id).Down;
                int n = Math.Min(room, down.Length);
                down.Span.Slice(0, n).CopyTo(MemoryMarshal.CreateSpan(ref buffer, room));
                down.Drop(n);
                return n;
            }

            public static void OtpdClose(int id) => Find(id).Freed = true;

            private static Socket Find(int id) => Sockets[id - 1].Freed ? throw new InvalidOperationException($"Socket {id} is closed.") : Sockets[id - 1];

            internal sealed class Socket
            {
                public string Url { get; set; } = "";

                public int State { get; set; }

                public int Code { get; set; }

                public string Text { get; set; } = "";

                public bool Freed { get; set; }

                public Writer Up { get; } = new();

                public Writer Down { get; } = new();
            }
        }
    }
}
