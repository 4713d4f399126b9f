#nullable enable
using System;
using System.Collections.Generic;
using System.Linq;

namespace Otpd
{
    /// <summary>Reads and writes values of one type. It is public for generated code, which has a codec for each struct.</summary>
    public abstract class Codec<T>
    {
        /// <summary>Reads a value.</summary>
        public abstract T Read(ref Reader r);

        /// <summary>Writes a value, or throws an ArgumentException if the encoding cannot hold it. Limits are checked later, on the bytes.</summary>
        public abstract void Write(Writer w, T value);

        internal T Decode(ReadOnlySpan<byte> bytes)
        {
            var r = new Reader(bytes);
            return Read(ref r);
        }
    }

    /// <summary>The codecs of all types but structs, for generated code. A null string, list or map is written as an empty one.</summary>
    public static class Codec
    {
    #pragma warning disable CS1591, CA1720 // Each is named after its type in the schema.
        public static readonly Codec<bool> Bool = new Of<bool>((ref Reader r) => r.Bool(), (w, v) => w.Bool(v));
        public static readonly Codec<sbyte> Int8 = new Of<sbyte>((ref Reader r) => (sbyte)r.Int(), (w, v) => w.Int(v));
        public static readonly Codec<short> Int16 = new Of<short>((ref Reader r) => (short)r.Int(), (w, v) => w.Int(v));
        public static readonly Codec<int> Int32 = new Of<int>((ref Reader r) => (int)r.Int(), (w, v) => w.Int(v));
        public static readonly Codec<long> Int64 = new Of<long>((ref Reader r) => r.Int(), (w, v) => w.Int(v));
        public static readonly Codec<byte> Uint8 = new Of<byte>((ref Reader r) => (byte)r.Int(), (w, v) => w.Uint(v));
        public static readonly Codec<ushort> Uint16 = new Of<ushort>((ref Reader r) => (ushort)r.Int(), (w, v) => w.Uint(v));
        public static readonly Codec<uint> Uint32 = new Of<uint>((ref Reader r) => (uint)r.Int(), (w, v) => w.Uint(v));
        public static readonly Codec<ulong> Uint64 = new Of<ulong>((ref Reader r) => (ulong)r.Int(), (w, v) => w.Uint(v));
        public static readonly Codec<float> Float32 = new Of<float>((ref Reader r) => (float)r.Float(), (w, v) => w.Float32(v));
        public static readonly Codec<double> Float64 = new Of<double>((ref Reader r) => r.Float(), (w, v) => w.Float64(v));
        public static readonly Codec<string> String = new Of<string>((ref Reader r) => r.String(), (w, v) => w.String(v ?? ""));
        public static readonly Codec<byte[]> Bytes = new Of<byte[]>((ref Reader r) => r.Bytes().ToArray(), (w, v) => w.Bytes(v));
        public static readonly Codec<DateTime> Time = new Of<DateTime>((ref Reader r) => DateTime.UnixEpoch.AddTicks(r.Int() / 100), (w, v) => w.Int(Nanoseconds(v)));
        public static readonly Codec<Duration> Duration = new Of<Duration>((ref Reader r) => new Duration(r.Int()), (w, v) => w.Int(v.Nanoseconds));
        public static readonly Codec<DoId> Id = new Of<DoId>((ref Reader r) => r.Id(), (w, v) => w.Id(v));
        public static readonly Codec<Empty> Empty = new Of<Empty>((ref Reader r) => { r.Value(); return default; }, (w, _) => w.Array(0));
    #pragma warning restore CS1591, CA1720

        private delegate T Reads<T>(ref Reader r);

        /// <summary>A float64 that travels as an int, such as <c>int16</c>. In a row, that int has a fixed size.</summary>
        public static Codec<double> PackedFloat64(string kind, double scale, double mod, bool inRow)
        {
            var p = new Packing(kind, scale, mod);
            return new Of<double>(
                (ref Reader r) => r.Unpacked ? r.Float() : p.Read(ref r, inRow) / scale,
                (w, v) =>
                {
                    if (w.Unpacked) w.Float64(v);
                    else p.Write(w, p.Pack(v), inRow);
                });
        }

        /// <summary>The same for a float32.</summary>
        public static Codec<float> PackedFloat32(string kind, double scale, double mod, bool inRow)
        {
            var wide = PackedFloat64(kind, scale, mod, inRow);
            return new Of<float>((ref Reader r) => (float)wide.Read(ref r), (w, v) => wide.Write(w, v));
        }

        /// <summary>A list, or with a length an array.</summary>
        public static Codec<IReadOnlyList<T>> List<T>(Codec<T> element, int? length = null) => new Of<IReadOnlyList<T>>(
            (ref Reader r) =>
            {
                var list = new T[r.Array()];
                for (int i = 0; i < list.Length; i++) list[i] = element.Read(ref r);
                return list;
            },
            (w, list) =>
            {
                int n = list?.Count ?? 0;
                if (n != (length ?? n)) throw new ArgumentException($"An array must have {length} elements, not {n}.");
                w.Array(n);
                for (int i = 0; i < n; i++) element.Write(w, list![i]);
            });

        /// <summary>A map.</summary>
        public static Codec<IReadOnlyDictionary<string, T>> Map<T>(Codec<T> element) => new Of<IReadOnlyDictionary<string, T>>(
            (ref Reader r) =>
            {
                int n = r.Map();
                var map = new Dictionary<string, T>(n);
                for (; n > 0; n--) map[r.String()] = element.Read(ref r);
                return map;
            },
            (w, map) =>
            {
                string[] keys = map?.Keys.ToArray() ?? Array.Empty<string>();
                Array.Sort(keys, ByUtf8);
                w.Map(keys.Length);
                foreach (string key in keys) element.Write(w.String(key), map![key]);
            });

        /// <summary>The value of an input field.</summary>
        public static Codec<InputWindow<T>> Inputs<T>(Codec<T> input)
        {
            var list = List(input);
            return new Of<InputWindow<T>>(
                (ref Reader r) =>
                {
                    r.Array();
                    return new InputWindow<T>((uint)r.Int(), list.Read(ref r));
                },
                (w, v) => list.Write(w.Array(2).Uint(v.First), v.Inputs));
        }

        /// <summary>Orders strings as their UTF-8 bytes. In UTF-16, surrogates would come before U+E000.</summary>
        internal static int ByUtf8(string a, string b)
        {
            static int Rank(char c) => char.IsSurrogate(c) ? c + 0x10000 : c;
            for (int i = 0; i < a.Length && i < b.Length; i++)
            {
                if (a[i] != b[i]) return Rank(a[i]) - Rank(b[i]);
            }
            return a.Length - b.Length;
        }

        /// <summary>A time without a kind counts as UTC. The default is written as 0, like the zero time of Go.</summary>
        private static long Nanoseconds(DateTime time)
        {
            long ticks = time == default ? 0 : Clock.Ticks(time);
            return Math.Abs(ticks) <= long.MaxValue / 100 ? ticks * 100 : throw new ArgumentException("A time must be from 1677-09-22 to 2262-04-11.");
        }

        private sealed class Of<T> : Codec<T>
        {
            private readonly Reads<T> read;
            private readonly Action<Writer, T> write;

            public Of(Reads<T> read, Action<Writer, T> write) => (this.read, this.write) = (read, write);

            public override T Read(ref Reader r) => read(ref r);

            public override void Write(Writer w, T value) => write(w, value);
        }
    }
}
