#nullable enable
using System;
using System.Globalization;

namespace Otpd
{
    /// <summary>How a float travels as an int: multiplied by a scale, after it was brought into [0, mod).</summary>
    internal sealed class Packing
    {
        /// <param name="kind">The int, such as <c>uint16</c>.</param>
        /// <param name="scale">The factor.</param>
        /// <param name="mod">0: none.</param>
        public Packing(string kind, double scale, double mod)
        {
            int bits = int.Parse(kind.AsSpan(kind.IndexOf('t') + 1), NumberStyles.None, CultureInfo.InvariantCulture);
            (Size, Scale, Mod) = (bits / 8, scale, mod);
            Least = kind[0] == 'u' ? 0 : -(1L << (bits - 1));
            Most = Least + (1L << bits) - 1;
        }

        /// <summary>The bytes that it takes in a row.</summary>
        public int Size { get; }

        public double Scale { get; }

        public double Mod { get; }

        public long Least { get; }

        public long Most { get; }

        public double Round(double v) => Math.Round(v * Scale, MidpointRounding.AwayFromZero);

        /// <summary>Throws an ArgumentException if the int cannot hold the number.</summary>
        public long Pack(double v)
        {
            double n = Mod > 0 ? Round(v % Mod + (v % Mod < 0 ? Mod : 0)) % Round(Mod) : Round(v);
            return n >= Least && n <= Most ? (long)n : throw new ArgumentException($"{v} must be a number from {Least / Scale} to {Most / Scale}.");
        }

        public long Read(ref Reader r, bool inRow)
        {
            if (!inRow) return r.Int();
            var b = r.Take(Size);
            long n = 0;
            for (int i = Size - 1; i >= 0; i--) n = n << 8 | b[i];
            return n > Most ? n + 2 * Least : n;
        }

        public void Write(Writer w, long n, bool inRow)
        {
            if (!inRow) w.Int(n);
            else for (int i = 0; i < Size; i++) w.Room(1)[0] = (byte)(n >> 8 * i);
        }
    }
}
