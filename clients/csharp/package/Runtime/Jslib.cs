#if UNITY_WEBGL && !UNITY_EDITOR
#nullable enable
using System.Runtime.InteropServices;

namespace Otpd
{
    /// <summary>The functions of Otpd.jslib. Texts are UTF-8. None of them keeps an address, and none may be given the id of a closed socket.</summary>
    internal static class Jslib
    {
        /// <summary>Begins to connect, and returns the socket's id. The connection ends if a message arrives while more than so many bytes are unread.</summary>
        [DllImport("__Internal")]
        public static extern int OtpdOpen(ref byte url, int length, int mostUnread);

        /// <summary>Returns a <see cref="ConnectionState"/>.</summary>
        [DllImport("__Internal")]
        public static extern int OtpdState(int id);

        [DllImport("__Internal")]
        public static extern int OtpdCloseCode(int id);

        /// <summary>Copies as much of the close reason as there is room for, and returns that length.</summary>
        [DllImport("__Internal")]
        public static extern int OtpdCloseText(int id, ref byte buffer, int room);

        /// <summary>Sends one message, if the socket is open.</summary>
        [DllImport("__Internal")]
        public static extern void OtpdSend(int id, ref byte bytes, int length);

        /// <summary>Takes bytes that have arrived, and returns their number.</summary>
        [DllImport("__Internal")]
        public static extern int OtpdReceive(int id, ref byte buffer, int room);

        /// <summary>Ends the handshake, or closes after what is queued was sent.</summary>
        [DllImport("__Internal")]
        public static extern void OtpdClose(int id);
    }
}
#endif
