#nullable enable
using System;
using System.Buffers.Binary;
using System.IO;
using System.Text;

namespace Otpd
{
    /// <summary>Reads MessagePack from the front of some bytes. It is public for generated code.</summary>
    public ref struct Reader
    {
        private readonly ReadOnlySpan<byte> bytes;
        private int at;

        internal Reader(ReadOnlySpan<byte> bytes) : this() => this.bytes = bytes;

        internal ReadOnlySpan<byte> Rest => bytes.Slice(at);

        /// <summary>The bytes come from a writer that is <see cref="Writer.Unpacked"/>.</summary>
        internal bool Unpacked { get; set; }

        /// <summary>Reads the header of an array, and returns the number of its elements.</summary>
        public int Array()
        {
            int c = Byte();
            return c >> 4 == 9 ? c & 15 : c is 0xdc or 0xdd ? Length(2 << (c - 0xdc)) : throw Not("array");
        }

        /// <summary>Reads the header of a bin, and returns the number of its bytes. Nil is an empty one.</summary>
        public int Bin()
        {
            int c = Byte();
            return c == 0xc0 ? 0 : c is >= 0xc4 and <= 0xc6 ? Length(1 << (c - 0xc4)) : throw Not("bin");
        }

        internal int Map()
        {
            int c = Byte();
            return c == 0xc0 ? 0 : c >> 4 == 8 ? c & 15 : c is 0xde or 0xdf ? Length(2 << (c - 0xde)) : throw Not("map");
        }

        /// <summary>Reads any int. One from 2^63 on wraps around, so a cast to ulong restores it.</summary>
        internal long Int()
        {
            int c = Byte();
            if (c < 0x80 || c >= 0xe0) return (sbyte)c;
            if (c < 0xcc || c > 0xd3) throw Not("int");
            int size = 1 << (c & 3), unused = c < 0xd0 ? 0 : 64 - 8 * size;
            return BigEndian(size) << unused >> unused;
        }

        /// <summary>Reads an int, signed or not, for comparing it with limits.</summary>
        internal decimal Exact() => at < bytes.Length && bytes[at] == 0xcf ? (ulong)Int() : (decimal)Int();

        internal double Float() => Byte() switch
        {
            0xca => BitConverter.Int32BitsToSingle(BinaryPrimitives.ReadInt32BigEndian(Take(4))),
            0xcb => BitConverter.Int64BitsToDouble(BinaryPrimitives.ReadInt64BigEndian(Take(8))),
            _ => throw Not("float"),
        };

        internal bool Bool() => Byte() switch { 0xc2 => false, 0xc3 => true, _ => throw Not("bool") };

        internal ReadOnlySpan<byte> Utf8()
        {
            int c = Byte();
            return Take(c >> 5 == 5 ? c & 31 : c is >= 0xd9 and <= 0xdb ? Length(1 << (c - 0xd9)) : throw Not("string"));
        }

        internal string String() => Encoding.UTF8.GetString(Utf8());

        internal ReadOnlySpan<byte> Bytes() => Take(Bin());

        /// <summary>Reads a nil if one is next.</summary>
        internal bool Nil()
        {
            if (at == bytes.Length || bytes[at] != 0xc0) return false;
            at++;
            return true;
        }

        internal DoId Id()
        {
            var b = Bytes();
            return b.IsEmpty ? default : new DoId(BinaryPrimitives.ReadUInt64BigEndian(b), BinaryPrimitives.ReadUInt64BigEndian(b.Slice(8)));
        }

        internal Location Location()
        {
            if (Nil()) return default;
            Array();
            return new Location(Id(), (uint)Int());
        }

        /// <summary>Returns the bytes of the next value, whatever it is.</summary>
        internal ReadOnlySpan<byte> Value() => Take(Measure(Rest));

        internal ReadOnlySpan<byte> Take(int n)
        {
            if (n < 0 || n > bytes.Length - at) throw CutShort();
            at += n;
            return bytes.Slice(at - n, n);
        }

        /// <summary>Returns the size of the first value, or -1 if some of it is still to come.</summary>
        internal static int Measure(ReadOnlySpan<byte> b)
        {
            long at = 0;
            for (long need = 1; need > 0; need--)
            {
                if (at >= b.Length) return -1;
                int c = b[(int)at++];
                if (c is < 0x80 or >= 0xe0 or 0xc0 or 0xc2 or 0xc3) continue;
                if (c < 0x90) need += 2 * (c & 15);
                else if (c < 0xa0) need += c & 15;
                else if (c < 0xc0) at += c & 31;
                else if (c is >= 0xca and <= 0xd3) at += 1 << (c & 3);
                else
                {
                    int size = c switch
                    {
                        0xc4 or 0xd9 => 1,
                        0xc5 or 0xda or 0xdc or 0xde => 2,
                        0xc6 or 0xdb or 0xdd or 0xdf => 4,
                        _ => throw new InvalidDataException($"No value begins with the byte {c}."),
                    };
                    if (at + size > b.Length) return -1;
                    long n = new Reader(b.Slice((int)at)).BigEndian(size);
                    at += size + (c < 0xdc ? n : 0);
                    need += c < 0xdc ? 0 : c < 0xde ? n : 2 * n;
                }
            }
            return at <= b.Length ? (int)at : -1;
        }

        private int Byte() => at < bytes.Length ? bytes[at++] : throw CutShort();

        private long BigEndian(int size)
        {
            long n = 0;
            foreach (byte b in Take(size)) n = n << 8 | b;
            return n;
        }

        /// <summary>Reads a count. Each of the things counted takes a byte at least, so a false count allocates nothing.</summary>
        private int Length(int size)
        {
            long n = BigEndian(size);
            return n <= bytes.Length - at ? (int)n : throw CutShort();
        }

        private InvalidDataException Not(string what) => new($"Byte {at - 1} does not begin a value of the type {what}.");

        private static InvalidDataException CutShort() => new("A value is cut short.");
    }
}
