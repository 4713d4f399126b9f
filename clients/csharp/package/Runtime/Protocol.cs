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
            Maintenance = 156, Heartbeat = 345, Slow = 346, Rate = 347, Internal = 348;
    }
}
