#nullable enable
using System;
using System.Collections.Generic;

namespace Otpd
{
    /// <summary>A length of time, exact to the nanosecond. It converts to and from a TimeSpan, which has steps of 100 ns.</summary>
    public readonly struct Duration
    {
        /// <summary>Makes a duration.</summary>
        public Duration(long nanoseconds) => Nanoseconds = nanoseconds;

        /// <summary>Its length.</summary>
        public long Nanoseconds { get; }

        /// <summary>Drops what is less than 100 ns.</summary>
        public static implicit operator TimeSpan(Duration d) => new(d.Nanoseconds / 100);

        /// <summary>Throws an OverflowException beyond 292 years.</summary>
        public static implicit operator Duration(TimeSpan t) => new(checked(t.Ticks * 100));

        /// <inheritdoc/>
        public override string ToString() => ((TimeSpan)this).ToString();
    }

    /// <summary>The argument or result of an event or call that has none.</summary>
    public readonly struct Empty { }

    /// <summary>The value of an input field: inputs that the server has not confirmed. A <see cref="Predictor{TValue,TInput}"/> sets it.</summary>
    public readonly struct InputWindow<T>
    {
        /// <summary>Makes a window.</summary>
        public InputWindow(uint first, IReadOnlyList<T> inputs) => (First, Inputs) = (first, inputs);

        /// <summary>The number of the oldest input.</summary>
        public uint First { get; }

        /// <summary>The inputs, oldest first.</summary>
        public IReadOnlyList<T> Inputs { get; }
    }

    /// <summary>An entry of a map or list was added, changed or removed.</summary>
    public readonly struct EntryChange<TKey, TValue>
    {
        internal EntryChange(TKey key, Codec<TValue> codec, byte[]? old, byte[]? now)
        {
            (Key, Added, Removed) = (key, old == null, now == null);
            Old = old == null ? default : codec.Decode(old);
            New = now == null ? default : codec.Decode(now);
        }

        /// <summary>The key, or the index. An index counts after the changes before it.</summary>
        public TKey Key { get; }

        /// <summary>The entry is new, so <see cref="Old"/> is the default.</summary>
        public bool Added { get; }

        /// <summary>The entry is gone, so <see cref="New"/> is the default.</summary>
        public bool Removed { get; }

        /// <summary>The value before.</summary>
        public TValue? Old { get; }

        /// <summary>The value now.</summary>
        public TValue? New { get; }
    }
}
