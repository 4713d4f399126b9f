#nullable enable
using System;
using System.Collections.Generic;
using System.Linq;

namespace Otpd
{
    /// <summary>Requests that wait for the server's answer.</summary>
    internal sealed class Requests
    {
        /// <summary>The bit of a context which says that the library reopens an interest. If that is no longer allowed, the server only refuses it.</summary>
        public const uint Reopening = 1u << 31;

        private readonly Dictionary<uint, (Answered Done, Action<uint>? Again)> waiting = new();
        /// <summary>What was asked of a daemon that has died.</summary>
        private uint[] lost = Array.Empty<uint>();

        /// <summary>Gets the error or null, and the rest of the answer. That is empty if none has come.</summary>
        public delegate void Answered(ServerException? error, ReadOnlySpan<byte> rest);

        /// <summary>The number of the last request.</summary>
        public uint Context { get; private set; }

        /// <summary>Why the client is closed, once it is.</summary>
        public ServerException? Over { get; set; }

        /// <summary>A daemon has died, and the session went on at another one.</summary>
        public bool FailedOver { get; private set; }

        public bool Idle => waiting.Count == 0;

        /// <summary>Returns a number for a request. Again repeats one whose effect ends with the session. The mark is 0 or <see cref="Reopening"/>.</summary>
        public uint Ask(Answered done, Action<uint>? again = null, uint mark = 0)
        {
            if (Over != null) throw Over;
            Context = Context % (Reopening - 1) + 1;
            waiting[Context | mark] = (done, again);
            return Context | mark;
        }

        public void Answer(uint context, ServerException? error, ReadOnlySpan<byte> rest = default)
        {
            if (waiting.Remove(context, out var request)) request.Done(error, rest);
        }

        /// <summary>Fails all that wait. The server may have carried them out.</summary>
        public void Lose(ServerException why)
        {
            var unknown = new ServerException($"The session ended before the answer came, so the outcome is unknown: {why.Message}", Codes.Unknown, why.Reason);
            foreach (var (context, request) in waiting.ToList()) Answer(context, request.Again == null ? unknown : why);
        }

        /// <summary>The daemon has died. Rename gives the objects their new aliases, with which the requests are repeated that can be.</summary>
        public void FailOver(Action rename)
        {
            var open = waiting.OrderBy(x => x.Key & ~Reopening).ToList();
            (FailedOver, lost) = (true, open.Where(x => x.Value.Again == null).Select(x => x.Key).ToArray());
            rename();
            foreach (var (context, request) in open) request.Again?.Invoke(context);
        }

        /// <summary>The other requests fail when the view is current again, so that the game can see what has become of them.</summary>
        public void CaughtUp()
        {
            foreach (uint context in lost) Answer(context, new ServerException("The session's daemon has failed, so the outcome is unknown.", Codes.Unknown));
            lost = Array.Empty<uint>();
        }
    }
}
