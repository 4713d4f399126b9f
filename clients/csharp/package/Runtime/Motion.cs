#nullable enable
using System;

namespace Otpd
{
    /// <summary>
    /// Reads and interpolates the positions of one struct type. It reaches their members through the codec, which
    /// needs no reflection. Packed floats stay unpacked meanwhile, or objects would move in steps of their precision.
    /// </summary>
    internal sealed class Motion<T>
    {
        private readonly TypeSpec type;
        private readonly Codec<T> codec;
        private readonly int at, teleports, input; // the indexes of these members, or -1
        private readonly Writer ends = new() { Unpacked = true }, result = new();

        public Motion(Field<T> field)
        {
            (type, codec) = (field.Spec.Type!, field.Codec);
            at = type.IndexOf("At", "time");
            teleports = type.IndexOf("Teleports", "uint8");
            input = field.Spec.Predicted ? type.IndexOf("Input", "uint32") : -1;
            Between = Interpolate;
            Apart = Distance;
        }

        /// <summary>Interpolates the floats, and turns angles the short way. Other members are the first's.</summary>
        public Func<T, T, float, T> Between { get; }

        /// <summary>Returns the distance between two positions, by their members X and Y.</summary>
        public Func<T, T, double> Apart { get; }

        public Track<T>.Sample Decode(ReadOnlySpan<byte> value) => new()
        {
            At = at < 0 ? 0 : new Reader(type.Member(value, at)).Int() / 1e6,
            Teleports = teleports < 0 ? Track.Unmarked : TeleportsIn(value),
            Input = input < 0 ? null : (uint)new Reader(type.Member(value, input)).Int(),
            Value = codec.Decode(value),
        };

        public bool Teleported(T a, T b) => teleports >= 0 && TeleportsOf(a) != TeleportsOf(b);

        private int TeleportsOf(T value)
        {
            codec.Write(result.Clear(), value);
            return TeleportsIn(result.Span);
        }

        private int TeleportsIn(ReadOnlySpan<byte> value) => (int)new Reader(type.Member(value, teleports)).Int();

        private double Distance(T a, T b)
        {
            double x = Coordinate(b, "X") - Coordinate(a, "X");
            double y = Coordinate(b, "Y") - Coordinate(a, "Y");
            return Math.Sqrt(x * x + y * y);
        }

        private double Coordinate(T value, string name)
        {
            codec.Write(ends.Clear(), value);
            var r = new Reader(ends.Span);
            _ = type.Row ? r.Bin() : r.Array();

            int index = Array.IndexOf(type.Names, name);
            for (int i = 0; i < index; i++) Skip(type.Parts[i], ref r);
            return type.Parts[index].Packing != null || type.Parts[index].IsFloat ? r.Float() : r.Int();
        }

        private T Interpolate(T a, T b, float f)
        {
            codec.Write(ends.Clear(), a);
            int second = ends.Length;
            codec.Write(ends, b);

            var from = new Reader(ends.Span);
            var to = new Reader(ends.Span.Slice(second));
            _ = type.Row ? result.Clear().Bin(from.Bin()) : result.Clear().Array(from.Array());
            _ = type.Row ? to.Bin() : to.Array();

            foreach (var member in type.Parts)
            {
                if (member.Packing != null || member.IsFloat)
                {
                    result.Float64(Mix(from.Float(), to.Float(), f, member.Packing?.Mod ?? 0));
                    continue;
                }
                result.Raw(Skip(member, ref from));
                Skip(member, ref to);
            }

            var mixed = new Reader(result.Span) { Unpacked = true };
            return codec.Read(ref mixed);
        }

        /// <summary>Returns the next unpacked value. It needs the type, because a row outgrows its header.</summary>
        private static ReadOnlySpan<byte> Skip(TypeSpec t, ref Reader r)
        {
            if (t.Parts.Length == 0) return r.Value();

            var start = r.Rest;
            int n = t.Row ? r.Bin() : t.Is == "map" ? r.Map() : r.Array();
            for (int i = 0; i < (t.Row ? t.Parts.Length : n); i++)
            {
                if (t.Is == "map") r.Value();
                Skip(t.Parts[t.Is == "struct" ? i : 0], ref r);
            }
            return start.Slice(0, start.Length - r.Rest.Length);
        }

        private static double Mix(double a, double b, double f, double mod) =>
            mod == 0 ? a + (b - a) * f : (a + Math.IEEERemainder(b - a, mod) * f + mod) % mod;
    }
}
