#nullable enable
using System;
using System.Globalization;

namespace Otpd
{
    /// <summary>The id of an object. Its text is a UUID, or <c>#4670</c> for a well-known one. The default is <c>none</c>.</summary>
    public readonly struct DoId : IEquatable<DoId>
    {
        internal DoId(ulong high, ulong low) => (High, Low) = (high, low);

        internal ulong High { get; }

        internal ulong Low { get; }

        /// <summary>Whether it names no object.</summary>
        public bool IsNone => High == 0 && Low == 0;

        /// <summary>Returns the id <c>#number</c>.</summary>
        public static DoId WellKnown(ulong number) => new(0, number);

        /// <summary>Parses what <see cref="ToString"/> returns, or throws a FormatException.</summary>
        public static DoId Parse(string text)
        {
            if (text == "none") return default;
            if (text.StartsWith('#') && ulong.TryParse(text.AsSpan(1), NumberStyles.None, null, out ulong n)) return WellKnown(n);
            if (!Guid.TryParse(text, out var uuid)) throw new FormatException($"\"{text}\" is not an id: that is a UUID, or # and a number.");
            string hex = uuid.ToString("N");
            return new DoId(Convert.ToUInt64(hex.Substring(0, 16), 16), Convert.ToUInt64(hex.Substring(16), 16));
        }

        /// <inheritdoc/>
        public override string ToString() => IsNone ? "none" : High == 0 ? $"#{Low}" : Guid.Parse($"{High:x16}{Low:x16}").ToString();

        /// <inheritdoc/>
        public bool Equals(DoId other) => High == other.High && Low == other.Low;

        /// <inheritdoc/>
        public override bool Equals(object? obj) => obj is DoId other && Equals(other);

        /// <inheritdoc/>
        public override int GetHashCode() => HashCode.Combine(High, Low);

        /// <summary>Whether two ids are the same.</summary>
        public static bool operator ==(DoId a, DoId b) => a.Equals(b);

        /// <summary>Whether two ids differ.</summary>
        public static bool operator !=(DoId a, DoId b) => !a.Equals(b);
    }

    /// <summary>Where an object is: in a zone below another object. The default is nowhere.</summary>
    public readonly struct Location : IEquatable<Location>
    {
        /// <summary>Makes a location.</summary>
        public Location(DoId parent, uint zone) => (Parent, Zone) = (parent, zone);

        /// <summary>The object above.</summary>
        public DoId Parent { get; }

        /// <summary>The zone below the parent.</summary>
        public uint Zone { get; }

        /// <inheritdoc/>
        public override string ToString() => $"{Parent}/{Zone}";

        /// <inheritdoc/>
        public bool Equals(Location other) => Parent == other.Parent && Zone == other.Zone;

        /// <inheritdoc/>
        public override bool Equals(object? obj) => obj is Location other && Equals(other);

        /// <inheritdoc/>
        public override int GetHashCode() => HashCode.Combine(Parent, Zone);

        /// <summary>Whether two locations are the same.</summary>
        public static bool operator ==(Location a, Location b) => a.Equals(b);

        /// <summary>Whether two locations differ.</summary>
        public static bool operator !=(Location a, Location b) => !a.Equals(b);
    }
}
