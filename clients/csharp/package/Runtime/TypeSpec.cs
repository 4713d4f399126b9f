#nullable enable
using System;
using System.Globalization;
using System.Linq;
using System.Text;

namespace Otpd
{
    /// <summary>
    /// A type of the schema, with its limits. The server ends a session for a value that its type does not allow, so the checks here are the
    /// server's (fields/check.go).
    /// </summary>
    internal sealed class TypeSpec
    {
        private static readonly TypeSpec AnyString = new(Json.Parse("{\"is\":\"string\"}"));

        public TypeSpec(Json j)
        {
            Is = j["is"]!.Text == "bigint" ? "int" : j["is"]!.Text!;
            Kind = j["kind"]?.Text ?? Is;
            Row = j["row"] != null;
            (Min, Max) = (j["min"]?.Number, j["max"]?.Number);
            Choices = (j["ints"] ?? j["one"])?.Items.Select(x => (Is == "string" ? new Writer().String(x.Text!) : new Writer().Exact(Exact(x))).Span.ToArray()).ToArray();
            Source = j["source"]?.Text;
            Pattern = j["program"] is { } program ? new Pattern(program) : null;
            if (Is == "struct") (Names, Parts) = (j["of"]!.Keys.ToArray(), j["of"]!.Items.Select(x => new TypeSpec(x)).ToArray());
            else if (Is == "list") Parts = new[] { new TypeSpec(j["of"]!) };
            else if (Is == "map") Parts = new[] { new TypeSpec(j["of"]!), j["key"] is { } key ? new TypeSpec(key) : AnyString };

            if (Is == "packed")
            {
                var p = Packing = new Packing(j["as"]!.Text!, j["scale"]!.Number, j["mod"]?.Number ?? 0);
                Least = Min != null ? (decimal)p.Round(Min.Value) : p.Mod > 0 ? 0 : p.Least;
                Most = Max != null ? (decimal)p.Round(Max.Value) : p.Mod > 0 ? (decimal)p.Round(p.Mod) - 1 : p.Most;
            }
            else if (!IsFloat)
            {
                Least = (j["lo"] ?? j["min"]) is { } least ? Exact(least) : 0;
                Most = (j["hi"] ?? j["max"]) is { } most ? Exact(most) : int.MaxValue;
            }
        }

        /// <summary>How it is encoded: <c>int</c>, <c>list</c>, <c>packed</c> and so on.</summary>
        public string Is { get; }

        /// <summary>The type in Go, such as <c>uint8</c> or <c>array</c>.</summary>
        public string Kind { get; }

        /// <summary>The members of a struct, the element of a list, or the element and the key of a map.</summary>
        public TypeSpec[] Parts { get; private set; } = Array.Empty<TypeSpec>();

        /// <summary>The names of a struct's members.</summary>
        public string[] Names { get; } = Array.Empty<string>();

        /// <summary>It is a struct of packed members, which travel as one bin.</summary>
        public bool Row { get; }

        public Packing? Packing { get; }

        /// <summary>The limits of the int that travels, or of a length.</summary>
        public decimal Least { get; }

        public decimal Most { get; }

        /// <summary>The limits of a float.</summary>
        public double? Min { get; }

        public double? Max { get; }

        /// <summary>The encodings of the allowed values, if the type lists them.</summary>
        public byte[][]? Choices { get; }

        /// <summary>The pattern as it was declared.</summary>
        public string? Source { get; }

        public bool IsFloat => Is is "float32" or "float64";

        private Pattern? Pattern { get; }

        public TypeSpec With(TypeSpec[] parts)
        {
            var copy = (TypeSpec)MemberwiseClone();
            copy.Parts = parts;
            return copy;
        }

        /// <summary>Returns what is wrong with a value, as in <c>.Name must be ...</c>, or null.</summary>
        public string? Check(ReadOnlySpan<byte> value)
        {
            var r = new Reader(value);
            return Check(ref r, false);
        }

        /// <summary>Returns the index of a struct's member, or -1 if it has none of that name and kind.</summary>
        public int IndexOf(string name, string kind) =>
            Array.IndexOf(Names, name) is >= 0 and var i && Parts[i].Kind == kind ? i : -1;

        /// <summary>Returns the bytes of a struct's member.</summary>
        public ReadOnlySpan<byte> Member(ReadOnlySpan<byte> value, int index)
        {
            var r = new Reader(value);
            _ = Row ? r.Bin() : r.Array();
            for (int i = 0; ; i++)
            {
                var member = Row ? r.Take(Parts[i].Packing!.Size) : r.Value();
                if (i == index) return member;
            }
        }

        /// <summary>Returns the member of a struct that is a number.</summary>
        public double Number(ReadOnlySpan<byte> value, string name)
        {
            int i = Array.IndexOf(Names, name);
            var r = new Reader(Member(value, i));
            return Parts[i].Packing is { } p ? p.Read(ref r, Row) / p.Scale : Parts[i].IsFloat ? r.Float() : r.Int();
        }

        private string? Check(ref Reader r, bool inRow)
        {
            if (Choices != null) return Choose(r.Value());
            switch (Is)
            {
                case "int" or "duration":
                    decimal exact = r.Exact();
                    return Within(exact) ? null : $" must be from {Least} to {Most}{(Is == "int" ? "" : " ns")}, not {exact}";
                case "packed":
                    long n = Packing!.Read(ref r, inRow);
                    return Within(n) ? null : $" must be from {(double)Least / Packing.Scale} to {(double)Most / Packing.Scale}, not {n / Packing.Scale}";
                case "float32" or "float64":
                    double v = r.Float(); // NaN is within no limit
                    if (Min != null && !(v >= Narrow(Min.Value))) return $" must be at least {Min}, not {v}";
                    return Max != null && !(v <= Narrow(Max.Value)) ? $" must be at most {Max}, not {v}" : null;
                case "string":
                    var text = r.Utf8();
                    return Count(text.Length, "bytes of UTF-8") ?? (Pattern?.Matches(Encoding.UTF8.GetString(text)) == false ? $" must match {Source}" : null);
                case "bytes":
                    return Count(r.Bytes().Length, "bytes");
                case "list" or "map":
                    return CheckEntries(ref r);
                case "struct":
                    _ = Row ? r.Bin() : r.Array();
                    for (int i = 0; i < Parts.Length; i++)
                    {
                        if (Parts[i].Check(ref r, Row) is { } wrong) return $".{Names[i]}{wrong}";
                    }
                    return null;
                default:
                    r.Value();
                    return null;
            }
        }

        private string? CheckEntries(ref Reader r)
        {
            bool map = Is == "map";
            int count = map ? r.Map() : r.Array();
            for (int i = 0; i < count; i++)
            {
                var key = map ? r.Value() : default;
                if (map && Parts[1].Check(key) is { } wrongKey) return $" has a key that{wrongKey}";
                if (Parts[0].Check(ref r, false) is { } wrong) return map ? $"[\"{new Reader(key).String()}\"]{wrong}" : $"[{i}]{wrong}";
            }
            return Count(count, "entries");
        }

        private string? Choose(ReadOnlySpan<byte> value)
        {
            foreach (byte[] choice in Choices!)
            {
                if (value.SequenceEqual(choice)) return null;
            }
            return " must be one of " + string.Join(", ", Choices.Select(c => Is == "string" ? new Reader(c).String() : (object)new Reader(c).Exact()));
        }

        private bool Within(decimal n) => n >= Least && n <= Most;

        private double Narrow(double limit) => Is == "float32" ? (float)limit : limit;

        private string? Count(int n, string unit) => Within(n) ? null : n < Least ? $" must have at least {Least} {unit}, not {n}" : $" must have at most {Most} {unit}, not {n}";

        private static decimal Exact(Json j) => decimal.Parse(j.Text!, NumberStyles.Float, CultureInfo.InvariantCulture);
    }
}
