#nullable enable
using System;
using System.Buffers.Binary;
using System.IO;

namespace Otpd
{
    /// <summary>
    /// Decodes small values: latest values that come as differences from earlier ones. docs/games/writing-a-client.md has
    /// the format. Without datagrams, each field needs only its last value as a base.
    /// </summary>
    internal sealed class SmallValues
    {
        // A record has a difference for the serial, and for each of the first 28 numbers of the value.
        private const int MaxDiffs = 29;
        private const long DiffLimit = 1L << 47;
        // From this size on, the next record has only the change of a difference.
        private const long RelativeFrom = 1 << 20;
        private const int VarintBits = 49;
        private const int MaxValue = 255;

        // Each number of a value takes a byte at least. Those from MaxDiffs on stay 0.
        private readonly long[] diffs = new long[1 + MaxValue];
        private readonly Writer sum = new();
        private readonly Func<long, DistributedObject?> byAlias;
        private readonly Action<DistributedObject, Base> hear;

        public SmallValues(Func<long, DistributedObject?> byAlias, Action<DistributedObject, Base> hear)
        {
            this.byAlias = byAlias;
            this.hear = hear;
        }

        /// <summary>Reads the records of a frame, and passes each value on.</summary>
        public void Read(Reader r)
        {
            long alias = 0, field = 0;
            ResetDiffs();

            while (!r.Rest.IsEmpty)
            {
                long step = Varint(ref r, uint.MaxValue - alias);
                if (step == 0)
                {
                    field = Varint(ref r);
                    alias = 0;
                    ResetDiffs();
                    continue;
                }

                alias += step;
                var o = byAlias(alias);
                int code = (int)Varint(ref r, (2 << MaxDiffs) - 1);
                var next = (code & 1) != 0 ? ReadWhole(ref r, code >> 1, o, field) : ReadDifference(ref r, code >> 1, Find(o, field));
                if (next != null) hear(o!, next);
            }
        }

        private static Base? Find(DistributedObject? o, long field)
        {
            var found = o?.SmallBases;
            while (found != null && found.Field != field) found = found.Next;
            return found;
        }

        private static long Varint(ref Reader r, long max = long.MaxValue)
        {
            long n = 0;
            for (int shift = 0; shift < VarintBits; shift += 7)
            {
                long c = r.Take(1)[0];
                n |= (c & 0x7f) << shift;
                if (n > max) break;
                if (c < 0x80) return n;
            }
            throw new InvalidDataException("A number of a small value is too large.");
        }

        private void ResetDiffs()
        {
            Array.Clear(diffs, 0, MaxDiffs);
            diffs[0] = 1;
        }

        private Base? ReadWhole(ref Reader r, int size, DistributedObject? o, long field)
        {
            ushort serial = BinaryPrimitives.ReadUInt16LittleEndian(r.Take(2));
            var value = r.Take(size);
            if (size > MaxValue || Reader.Measure(value) != size) throw new InvalidDataException("A record does not have exactly one small value.");

            ResetDiffs();
            if (o == null) return null;

            var kept = Find(o, field);
            if (kept == null)
            {
                kept = new Base { Field = field, Next = o.SmallBases };
                o.SmallBases = kept;
            }
            kept.Serial = serial;
            kept.Value.Set(value);
            return kept;
        }

        private Base? ReadDifference(ref Reader r, int mask, Base? kept)
        {
            for (int i = 0; mask != 0; i++, mask >>= 1)
            {
                if ((mask & 1) == 0) continue;
                long zigzag = Varint(ref r), x = (zigzag >> 1) ^ -(zigzag & 1);
                diffs[i] = Math.Abs(diffs[i]) >= RelativeFrom ? diffs[i] + x : x;
                if (Math.Abs(diffs[i]) >= DiffLimit) throw new InvalidDataException("A difference is too large.");
            }
            if (kept == null) return null;

            kept.Serial += (ushort)diffs[0];
            kept.Value.Set(Add(new Reader(kept.Value.Span)));
            return kept;
        }

        /// <summary>Returns a value with the differences added to its numbers.</summary>
        private ReadOnlySpan<byte> Add(Reader r)
        {
            sum.Clear();
            for (int next = 1; !r.Rest.IsEmpty;)
            {
                byte c = r.Rest[0];
                switch (c)
                {
                    case 0xcf when r.Rest[1] >= 0x80: sum.Raw(r.Value()); break; // from 2^63 on it is no number
                    case < 0x80 or >= 0xe0 or (>= 0xcc and <= 0xd3): sum.Int(r.Int() + diffs[next++]); break;
                    case 0xc2 or 0xc3: sum.Bool(r.Bool() ^ ((diffs[next++] & 1) != 0)); break;
                    case 0xca or 0xcb:
                        sum.Raw(r.Take(1));
                        for (int words = c == 0xca ? 1 : 2; words > 0; words--)
                        {
                            BinaryPrimitives.WriteInt32BigEndian(sum.Room(4), BinaryPrimitives.ReadInt32BigEndian(r.Take(4)) + (int)diffs[next++]);
                        }
                        break;
                    case >= 0xc4 and <= 0xc6: AddToBin(r.Bytes(), ref next); break;
                    case < 0x90 or 0xde or 0xdf: sum.Map(r.Map()); break;
                    case < 0xa0 or 0xdc or 0xdd: sum.Array(r.Array()); break;
                    default: sum.Raw(r.Value()); break;
                }
            }
            return sum.Span;
        }

        private void AddToBin(ReadOnlySpan<byte> bin, ref int next)
        {
            sum.Bin(bin.Length);
            for (; bin.Length >= 2; bin = bin.Slice(2))
            {
                BinaryPrimitives.WriteUInt16LittleEndian(sum.Room(2), (ushort)(BinaryPrimitives.ReadUInt16LittleEndian(bin) + diffs[next++]));
            }
            if (!bin.IsEmpty) sum.Room(1)[0] = (byte)(bin[0] + diffs[next++]);
        }

        /// <summary>The last small value of a field. Those of an object form a list.</summary>
        internal sealed class Base
        {
            public long Field;
            public ushort Serial;
            public Encoded Value;
            public Base? Next;
        }
    }
}
