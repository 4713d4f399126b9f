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

        private readonly Dictionary<uint, (Answered Done, bool Lasts)> waiting = new();

        /// <summary>Gets the error or null, and the rest of the answer. That is empty if none has come.</summary>
        public delegate void Answered(ServerException? error, ReadOnlySpan<byte> rest);

        /// <summary>The number of the last request.</summary>
        public uint Context { get; private set; }

        /// <summary>Why the client is closed, once it is.</summary>
        public ServerException? Over { get; set; }

        public bool Idle => waiting.Count == 0;

        /// <summary>Returns a number for a request. Lasts: its effect outlives the session. The mark is 0 or <see cref="Reopening"/>.</summary>
        public uint Ask(Answered done, bool lasts = true, uint mark = 0)
        {
            if (Over != null) throw Over;
            Context = Context % (Reopening - 1) + 1;
            waiting[Context | mark] = (done, lasts);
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
            foreach (var (context, request) in waiting.ToList()) Answer(context, request.Lasts ? unknown : why);
        }
    }
}
