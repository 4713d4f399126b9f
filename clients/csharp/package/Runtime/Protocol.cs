#nullable enable

namespace Otpd
{
    /// <summary>The numbers of frames, as docs/games/protocol.md has them.</summary>
    internal enum Frame
    {
        Hello = 1, Welcome = 2, Disconnect = 3, Eject = 4, Heartbeat = 5, Acknowledged = 6, Return = 7, Returned = 8, Token = 9, Move = 10,
        Call = 11, Reply = 12, Refused = 13, State = 14, Schema = 15, Called = 17, Answer = 18, Declare = 19, Undeclare = 20, Ground = 21,
        CaughtUp = 22, Draining = 23, Moving = 24, Aliases = 25, AliasesTaken = 26, Heirs = 27, Adopted = 28, Probe = 29, Small = 109,
        Invite = 30, Visit = 31, Intervals = 32, InputsWait = 33,
        Latest = 110, SetLatest = 111, Updates = 112, Done = 113, LatestDone = 114, Ping = 115, Pong = 116, Values = 118, LatestBatch = 119,
        Update = 120, Set = 121, Leave = 132, Location = 140, Enter = 143, LeaveOwner = 161, EnterOwner = 173, AddInterest = 200,
        RemoveInterest = 203, InterestDone = 204, Follow = 205,
        /// <summary>Only from libotpd: a Latest that came in a datagram.</summary>
        Datagram = 1110,
    }

    /// <summary>What a client announces in its hello.</summary>
    internal static class Reads
    {
        public const int Token = 2, Draining = 4, Successor = 8, Moving = 16, JsonSchema = 32, SchemaChanges = 64, Patches = 128, LongerTypes = 256,
            LatestBatch = 1024, Heirs = 2048, Small = 4096, Maintenance = 16384, Invite = 32768, Timing = 65536,
            Rest = 131072;
    }

    /// <summary>The codes that the library acts on.</summary>
    internal static class Codes
    {
        public const int NoObject = 1, NoField = 4, Denied = 11, Away = 15, Timeout = 16, Gone = 17, Unknown = 18, NotReady = 19, Overload = 21,
            Handler = 22, NoAI = 23, LinkLost = 24, NoParent = 28, Rate = 29, Closed = 30, ReadOnly = 33, DiskFull = 34, DBError = 35;

        /// <summary>The name of each code, by its number. A newer server may have more.</summary>
        private static readonly string[] Names =
        {
            "OK", "NoObject", "Exists", "NoClass", "NoField", "Value", "Constraint", "Unset", "Required", "Cycle",
            "OtherPartition", "Denied", "Unique", "Conflict", "Epoch", "Away", "Timeout", "Gone", "Unknown",
            "NotReady", "Schema", "Overload", "Handler", "NoAI", "LinkLost", "Malformed", "Active", "NotDB",
            "NoParent", "Rate", "Closed", "NoOwner", "Place", "ReadOnly", "DiskFull", "DBError", "Full", "Asleep",
        };

        /// <summary>Returns the number of a code, followed by its name if that is known.</summary>
        public static string Named(int code) => (uint)code < Names.Length ? $"{code} ({Names[code]})" : $"{code}";
    }

    /// <summary>The reasons that the library acts on.</summary>
    internal static class Reasons
    {
        public const int Full = 1, BadType = 108, Denied = 113, Schema = 125, NotReady = 126, NoSession = 128, SessionObject = 153, Shutdown = 155,
            Kicked = 154, Maintenance = 156, Heartbeat = 345, Slow = 346, Rate = 347, Internal = 348;

        /// <summary>The reasons that games use as they like.</summary>
        public const int Game = 500, GameLast = 999;

        /// <summary>Returns what a player is told about a reason, as in wire/codes.go.</summary>
        public static string Sentence(int reason) => reason switch
        {
            0 => "The connection to the server is lost.",
            1 => "The server is full. Please try again later.",
            100 => "You are playing in another window, or on another device.",
            106 => "The game has run into an error. Please start it again.",
            107 => "The game has run into an error. Please start it again.",
            108 => "The game has run into an error. Please start it again.",
            109 => "The game has run into an error. Please start it again.",
            113 => "Please sign in again.",
            115 => "The game has run into an error. Please start it again.",
            117 => "The game has run into an error. Please start it again.",
            118 => "The game has run into an error. Please start it again.",
            119 => "The game has run into an error. Please start it again.",
            124 => "The game has been updated. Please load the new version.",
            125 => "The game has been updated. Please load the new version.",
            126 => "The server is still starting. Please try again in a moment.",
            127 => "The game has run into an error. Please start it again.",
            128 => "The connection to the server was interrupted.",
            153 => "Your session was interrupted.",
            154 => "You were removed from the game.",
            155 => "The server is shutting down. Please try again in a moment.",
            156 => "The game is down for maintenance.",
            345 => "The connection to the server was interrupted.",
            346 => "Your connection is too slow for the game at the moment.",
            347 => "You have sent too much at once. Please try again in a moment.",
            348 => "The server has run into an error. Please try again later.",
            349 => "The game cannot be played from this website.",
            _ => $"The server has ended your session (reason {reason}).",
        };
    }
}
