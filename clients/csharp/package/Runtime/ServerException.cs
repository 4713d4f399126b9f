#nullable enable
using System;
using System.Globalization;

namespace Otpd
{
    /// <summary>The server's refusal of a request, or the reason why a session ended. The generated code has constants for both numbers.</summary>
    public sealed class ServerException : Exception
    {
        internal ServerException(string text, int code, int reason = 0, Exception? cause = null)
            : base(text != "" ? text
                : IsUnknown(code) ? $"No answer came, so the outcome is unknown (code {code})."
                : code != 0 ? $"The server refused the request with code {Codes.Named(code)}."
                : Reasons.Sentence(reason), cause)
        {
            (Code, Reason) = (code, reason);
            ForPlayer = text != "" && IsForPlayer(text) ? text : Explain();
        }

        /// <summary>
        /// What to show to the player: the game's own words, the text of a kick, ban, mute or maintenance, or else a
        /// sentence in English. Message is for you, and may name a field or a session.
        /// </summary>
        public string ForPlayer { get; }

        /// <summary>Why a request failed. 0: the session has ended.</summary>
        public int Code { get; }

        /// <summary>Why the session ended. 0: it has not, the connection is lost, or the game has closed the client.</summary>
        public int Reason { get; }

        /// <summary>The request may have been carried out. Check that before you repeat a payment.</summary>
        public bool OutcomeUnknown => IsUnknown(Code);

        /// <summary>
        /// When the maintenance that has ended the session should be over. Null for other reasons, and if it is late.
        /// </summary>
        public DateTimeOffset? Until
        {
            get
            {
                const string layout = "'down for maintenance until 'yyyy-MM-dd HH:mm' UTC'";
                var head = Message.Split(": ")[0];
                var parsed = DateTimeOffset.TryParseExact(
                    head, layout, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var end);
                return parsed && Reason == Reasons.Maintenance ? end : (DateTimeOffset?)null;
            }
        }

        /// <summary>
        /// Whether a request that failed in a new session may succeed in a moment. After a restart, the agent is there before the process that
        /// serves logins, and that is there before the objects of the world.
        /// </summary>
        internal bool NotReady => OutcomeUnknown || Code is Codes.Away or Codes.Timeout or Codes.NotReady or Codes.Overload or Codes.NoAI
            or Codes.NoParent or Codes.Rate or Codes.Closed or Codes.ReadOnly or Codes.DiskFull or Codes.DBError;

        /// <summary>The cluster is not ready. Overload and Rate do not count: the server works then, and has refused.</summary>
        internal bool Outage => NotReady && Code is not (Codes.Overload or Codes.Rate);

        /// <summary>The daemon takes no players at the moment.</summary>
        internal bool Refuses => Reason is Reasons.Full or Reasons.NotReady or Reasons.Shutdown;

        /// <summary>It makes sense to log in again. The other reasons say that the client must stay away.</summary>
        internal bool Passes => Refuses || Reason is 0 or Reasons.NoSession or Reasons.SessionObject or Reasons.Heartbeat or Reasons.Slow
            or Reasons.Rate or Reasons.Internal;

        /// <summary>Whether the game or an operator has written the text for the player.</summary>
        private bool IsForPlayer(string text) => Code switch
        {
            0 => Reason is Reasons.Kicked or Reasons.Maintenance or (>= Reasons.Game and <= Reasons.GameLast),
            Codes.Denied => text.StartsWith("you are muted", StringComparison.Ordinal)
                || text.StartsWith("this account is banned", StringComparison.Ordinal),
            _ => Code == Codes.Handler,
        };

        private string Explain() => Code switch
        {
            0 => Reasons.Sentence(Reason),
            _ when OutcomeUnknown => "The connection was interrupted, so that may not have worked.",
            Codes.Rate => "That was too fast. Please try again in a moment.",
            _ when NotReady => "The server cannot do that right now. Please try again in a moment.",
            _ => "That is not possible right now.",
        };

        private static bool IsUnknown(int code) => code is Codes.Gone or Codes.Unknown or Codes.LinkLost;
    }
}
