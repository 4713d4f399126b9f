#nullable enable
using System;
using System.Linq;

namespace Otpd
{
    /// <summary>Whether the game's schema fits the server's. These are the rules of evolve.Compare.</summary>
    internal static class Compatibility
    {
        /// <summary>Returns the first difference that makes two schemas incompatible, or null.</summary>
        public static string? Difference(Schema server, Schema own)
        {
            static string Differ(string what, string? a, string? b) => $"{what} {a} on the server and {b} in this client";
            foreach (var a in server.Classes)
            {
                if (!own.Named.TryGetValue(a.Name, out var b)) continue;
                if (a.Parents != b.Parents) return Differ($"class {a.Name} has the parents", $"[{a.Parents}]", $"[{b.Parents}]");
                foreach (var x in a.Fields)
                {
                    if (x.Line == null || b.Find(x.Number) is not { } y || Fit(x, y)) continue;
                    return Differ($"class {a.Name}: field {x.Number >> 4 & 960 | x.Number & 63} is", x.Line, y.Line ?? y.Name);
                }
            }
            foreach (var (id, a) in server.UberDogs)
            {
                if (!own.UberDogs.TryGetValue(id, out string? b)) continue;
                if (a != b) return Differ($"uberdog {id} is a", a, $"a {b}");
                if (server.Anonymous.Contains(id) != own.Anonymous.Contains(id)) return $"uberdog {id} is anonymous in only one of the schemas";
            }
            return null;
        }

        /// <summary>Whether two fields differ in nothing but limits, and in parts that the server's types have in addition.</summary>
        private static bool Fit(FieldSpec served, FieldSpec own) => served.Line == own.Line
            || served.Meaning == own.Meaning && Fit(served.Type, own.Type) && Fit(served.Reply, own.Reply)
            && (Shapes.Longer(served.Type, own.Type) || served.Zero.SequenceEqual(own.Zero));

        private static bool Fit(TypeSpec? served, TypeSpec? own)
        {
            if (served == null || own == null) return served == own;
            own = Shapes.Grown(own, served);
            return Includes(served, own) || Includes(own, served);
        }

        /// <summary>Whether every value of b is one of a, with the same bytes.</summary>
        private static bool Includes(TypeSpec a, TypeSpec b)
        {
            static object Shape(TypeSpec t) => (t.Is, t.Kind, t.Packing?.Most, t.Packing?.Scale, t.Packing?.Mod, string.Join(",", t.Names));
            if (!Shape(a).Equals(Shape(b)) || !a.Parts.Zip(b.Parts, Includes).All(fits => fits)) return false;
            if (b.Choices != null) return b.Choices.All(v => a.Check(v) == null);
            if (a.IsFloat) return (a.Min == null || a.Min <= b.Min) && (a.Max == null || b.Max <= a.Max);
            return a.Choices == null && (a.Source == null || a.Source == b.Source) && a.Least <= b.Least && b.Most <= a.Most;
        }
    }
}
