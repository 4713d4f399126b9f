#nullable enable
using System;
using System.Text;

namespace Otpd
{
    /// <summary>Writes MessagePack into a buffer that is reused. It is public for generated code.</summary>
    public sealed class Writer
    {
        private static readonly UTF8Encoding Strict = new(false, throwOnInvalidBytes: true);
        private byte[] buffer = System.Array.Empty<byte>();

        internal Writer() { }

        /// <summary>Packed floats are written as float64, without rounding. Such bytes are never sent.</summary>
        internal bool Unpacked { get; set; }

        internal int Length { get; set; }

        internal ReadOnlySpan<byte> Span => new(buffer, 0, Length);

        internal ReadOnlyMemory<byte> Memory => new(buffer, 0, Length);

        /// <summary>Writes the header of an array.</summary>
        public Writer Array(int count) => count < 16 ? Head(0x90 | count, 0, 0) : count < 0x10000 ? Head(0xdc, 2, count) : Head(0xdd, 4, count);

        /// <summary>Writes the header of a bin.</summary>
        public Writer Bin(int size) => size < 0x100 ? Head(0xc4, 1, size) : size < 0x10000 ? Head(0xc5, 2, size) : Head(0xc6, 4, size);

        internal Writer Map(int count) => count < 16 ? Head(0x80 | count, 0, 0) : count < 0x10000 ? Head(0xde, 2, count) : Head(0xdf, 4, count);

        internal Writer Int(long n) =>
            n >= 0 ? Uint((ulong)n)
            : n >= -32 ? Head((byte)n, 0, 0)
            : n >= sbyte.MinValue ? Head(0xd0, 1, n)
            : n >= short.MinValue ? Head(0xd1, 2, n)
            : n >= int.MinValue ? Head(0xd2, 4, n) : Head(0xd3, 8, n);

        internal Writer Uint(ulong n) =>
            n < 0x80 ? Head((int)n, 0, 0)
            : n <= byte.MaxValue ? Head(0xcc, 1, (long)n)
            : n <= ushort.MaxValue ? Head(0xcd, 2, (long)n)
            : n <= uint.MaxValue ? Head(0xce, 4, (long)n) : Head(0xcf, 8, (long)n);

        internal Writer Exact(decimal n) => n < 0 ? Int((long)n) : Uint((ulong)n);

        internal Writer Float32(float v) => Head(0xca, 4, BitConverter.SingleToInt32Bits(v));

        internal Writer Float64(double v) => Head(0xcb, 8, BitConverter.DoubleToInt64Bits(v));

        internal Writer Bool(bool v) => Head(v ? 0xc3 : 0xc2, 0, 0);

        internal Writer Nil() => Head(0xc0, 0, 0);

        /// <summary>Throws an ArgumentException for half of a surrogate pair.</summary>
        internal Writer String(string s)
        {
            int n = Strict.GetByteCount(s);
            _ = n < 32 ? Head(0xa0 | n, 0, 0) : n < 0x100 ? Head(0xd9, 1, n) : n < 0x10000 ? Head(0xda, 2, n) : Head(0xdb, 4, n);
            if (n > 0) Strict.GetBytes(s.AsSpan(), Room(n));
            return this;
        }

        /// <summary>Writes a text for people: cut to a length, and with whatever is not Unicode replaced.</summary>
        internal Writer Text(string s, int most) => String(Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(s.Substring(0, Math.Min(s.Length, most)))));

        internal Writer Bytes(ReadOnlySpan<byte> b) => Bin(b.Length).Raw(b);

        internal Writer Id(DoId id) => Bin(16).BigEndian(8, (long)id.High).BigEndian(8, (long)id.Low);

        internal Writer Raw(ReadOnlySpan<byte> b)
        {
            b.CopyTo(Room(b.Length));
            return this;
        }

        internal Writer Clear()
        {
            Length = 0;
            return this;
        }

        /// <summary>Removes bytes from the front.</summary>
        internal void Drop(int n)
        {
            if (n > 0) Buffer.BlockCopy(buffer, n, buffer, 0, Length -= n);
        }

        /// <summary>Appends n bytes, which the caller fills.</summary>
        internal Span<byte> Room(int n)
        {
            if (Length + n > buffer.Length) System.Array.Resize(ref buffer, Math.Max(256, 2 * (Length + n)));
            Length += n;
            return new Span<byte>(buffer, Length - n, n);
        }

        private Writer Head(int first, int size, long n) => BigEndian(1, first).BigEndian(size, n);

        private Writer BigEndian(int size, long n)
        {
            var to = Room(size);
            for (int i = size - 1; i >= 0; i--, n >>= 8) to[i] = (byte)n;
            return this;
        }
    }

    /// <summary>A copy of an encoded value, whose memory is reused for the next one.</summary>
    internal struct Encoded
    {
        private byte[]? buffer;
        private int length;

        public readonly ReadOnlySpan<byte> Span => new(buffer, 0, length);

        public void Set(ReadOnlySpan<byte> value)
        {
            // Ints have no fixed size, so there is room to spare.
            if (value.Length > (buffer?.Length ?? 0)) buffer = new byte[value.Length + value.Length / 2 + 16];
            value.CopyTo(buffer);
            length = value.Length;
        }
    }
}
