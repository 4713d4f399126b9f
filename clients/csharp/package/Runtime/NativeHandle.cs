#if !UNITY_WEBGL || UNITY_EDITOR
#nullable enable
using System;
using System.Linq;
using System.Runtime.InteropServices;
using System.Text;

namespace Otpd
{
    /// <summary>
    /// A handle of libotpd: see otpd.h. The library outlives a script domain of Unity's editor, so the finalizer
    /// closes what a game has left open. Handles are never reused, so a call after that is only an error.
    /// </summary>
    internal sealed class NativeHandle : SafeHandle
    {
        /// <summary>OTPD_ERR_CLOSED.</summary>
        public const int Ended = -4;

        // With "otpd", Windows would find this assembly.
        private const string Library = "libotpd";
        private const int Abi = 1;
        /// <summary>How many milliseconds the end of the process waits for goodbyes that are on their way.</summary>
        private const int ExitWait = 1000;

        private static readonly Lazy<string?> LoadError = new(Load);

        private byte[] inbox = new byte[4096];

        /// <summary>Starts a link. Agents: it fetches the addresses of the cluster instead.</summary>
        public NativeHandle(Uri url, string pin, bool agents = false) : base(IntPtr.Zero, true)
        {
            // Without a pin, the fallback is the runtime's WebSocket, which knows the player's roots and proxy.
            string carrier = pin == "" ? Carriers.Quic : "";
            string options = $"{{\"link\":true,\"agents\":{(agents ? "true" : "false")},"
                + $"\"address\":{Quote(url.AbsoluteUri)},\"pin\":{Quote(pin)},\"carrier\":{Quote(carrier)}}}\0";
            SetHandle((IntPtr)otpd_open(Encoding.UTF8.GetBytes(options)));
        }

        /// <summary>Why the library cannot be used, or null if it can.</summary>
        public static string? Unavailable => LoadError.Value;

        public override bool IsInvalid => Number <= 0;

        public int Number => (int)handle;

        public ConnectionState State => StateOf(Number);

        public static ConnectionState StateOf(int number) => otpd_state(number) switch
        {
            0 => ConnectionState.Connecting,
            1 => ConnectionState.Open,
            _ => ConnectionState.Closed,
        };

        /// <summary>Returns 0, or the library's error.</summary>
        public int Send(ReadOnlySpan<byte> message) =>
            otpd_send(Number, ref MemoryMarshal.GetReference(message), message.Length);

        /// <summary>Returns the next message, which is valid until the next call. Empty: there is none.</summary>
        public ReadOnlyMemory<byte> Receive()
        {
            while (true)
            {
                int length = otpd_receive(Number, ref inbox[0], inbox.Length);
                if (length < inbox.Length) return inbox.AsMemory(0, Math.Max(0, length));

                inbox = new byte[Math.Max(length + 1, 2 * inbox.Length)];
            }
        }

        public Json Info()
        {
            byte[] text = new byte[256];
            while (true)
            {
                int length = otpd_info(Number, ref text[0], text.Length);
                if (length <= 0) return new Json();
                if (length < text.Length) return Json.Parse(Encoding.UTF8.GetString(text, 0, length));

                text = new byte[length + 1];
            }
        }

        protected override bool ReleaseHandle() => otpd_close(Number) == 0;

        private static string? Load()
        {
            try
            {
                if (otpd_abi() < Abi) return "It is older than this client.";
            }
            catch (Exception e) when (e is TypeLoadException or BadImageFormatException or NotSupportedException)
            {
                // The file is missing, is another library, or was built for another processor.
                return e.Message;
            }

            // Windows ends the library's threads before the library hears of the exit.
            AppDomain.CurrentDomain.ProcessExit += (_, _) => _ = otpd_drain(ExitWait);
            return null;
        }

        private static string Quote(string text) =>
            $"\"{string.Concat(text.Select(c => c is '"' or '\\' or < ' ' ? $"\\u{(int)c:x4}" : c.ToString()))}\"";

        [DllImport(Library, CallingConvention = CallingConvention.Cdecl)]
        private static extern int otpd_abi();

        [DllImport(Library, CallingConvention = CallingConvention.Cdecl)]
        private static extern int otpd_open(byte[] options);

        [DllImport(Library, CallingConvention = CallingConvention.Cdecl)]
        private static extern int otpd_state(int handle);

        [DllImport(Library, CallingConvention = CallingConvention.Cdecl)]
        private static extern int otpd_send(int handle, ref byte message, int length);

        [DllImport(Library, CallingConvention = CallingConvention.Cdecl)]
        private static extern int otpd_receive(int handle, ref byte buffer, int size);

        [DllImport(Library, CallingConvention = CallingConvention.Cdecl)]
        private static extern int otpd_info(int handle, ref byte buffer, int size);

        [DllImport(Library, CallingConvention = CallingConvention.Cdecl)]
        private static extern int otpd_close(int handle);

        [DllImport(Library, CallingConvention = CallingConvention.Cdecl)]
        private static extern int otpd_drain(int milliseconds);
    }
}
#endif
