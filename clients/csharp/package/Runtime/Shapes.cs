#nullable enable
using System;
using System.Collections.Generic;
using System.Linq;

namespace Otpd
{
    /// <summary>
    /// A server's structs may have more members than the game's, and its arrays more elements. The game sees its own types, and the rest is
    /// kept when it writes. The rules are those of fields.Type.Grown and Reshape.
    /// </summary>
    internal static class Shapes
    {
        /// <summary>Returns t with what u has in addition, or t itself if that is nothing.</summary>
        public static TypeSpec Grown(TypeSpec t, TypeSpec u)
        {
            if (t.Kind != u.Kind || !t.Names.SequenceEqual(u.Names.Take(t.Names.Length))) return t;
            var parts = u.Parts.Select((p, i) => i < t.Parts.Length ? Grown(t.Parts[i], p) : p).ToArray();
            if (u.Names.Length > t.Names.Length || t.Kind == "array" && u.Most > t.Most) return u.With(parts);
            return parts.SequenceEqual(t.Parts) ? t : t.With(parts);
        }

        public static bool Longer(TypeSpec? served, TypeSpec? own) => served != null && own != null && Grown(own, served) != own;

        /// <summary>Converts a value. Parts that <c>to</c> lacks are dropped. Parts that <c>from</c> lacks are those of before, or zero.</summary>
        /// <exception cref="ArgumentException">An entry of a list could lose those parts, or get the parts of another.</exception>
        public static byte[] Reshape(TypeSpec to, TypeSpec from, byte[] value, byte[]? before)
        {
            if (to.Is is not ("struct" or "list" or "map")) return value;
            var w = new Writer();
            if (to.Is == "map")
            {
                var (entries, old) = (Entries.OfMap(value), Entries.OfMap(before));
                w.Map(entries.Count);
                foreach (var (key, v) in entries) w.String(key).Raw(Reshape(to.Parts[0], from.Parts[0], v, old.GetValueOrDefault(key)));
                return w.Span.ToArray();
            }
            List<byte[]> parts = Split(from, value), earlier = Split(to, before);
            if (to.Is == "struct")
            {
                return Join(to, to.Parts.Select((t, i) => i < parts.Count ? Reshape(t, from.Parts[i], parts[i], At(earlier, i)) : At(earlier, i) ?? Zero(t)));
            }
            bool array = to.Kind == "array";
            var origins = Origins(to.Parts[0], from.Parts[0], earlier.Take(array ? parts.Count : earlier.Count).ToList(), parts);
            return Join(to, Enumerable.Range(0, array ? (int)to.Most : parts.Count)
                .Select(i => i < parts.Count ? Reshape(to.Parts[0], from.Parts[0], parts[i], origins[i]) : At(earlier, i) ?? Zero(to.Parts[0])));
        }

        /// <summary>For each entry of a list, the earlier one whose unknown parts it gets, or null. The rules are those of fields/origins.go.</summary>
        private static byte[]?[] Origins(TypeSpec to, TypeSpec from, List<byte[]> earlier, List<byte[]> list)
        {
            var origins = new byte[]?[list.Count];
            if (earlier.Count == 0) return origins;

            var looks = earlier.Select(e => Reshape(from, to, e, null)).ToList();
            var seen = looks.Select(look => Convert.ToBase64String(look)).ToList();
            var written = list.Select(look => Convert.ToBase64String(look)).ToList();
            var wasAt = Enumerable.Range(0, seen.Count).ToLookup(i => seen[i]);
            var isAt = Enumerable.Range(0, written.Count).ToLookup(j => written[j]);
            bool adds = isAt.Any(group => group.Count() > wasAt[group.Key].Count());
            bool keepsOrder = IsSubsequence(written, seen) || IsSubsequence(seen, written);

            foreach (var group in wasAt)
            {
                List<int> before = group.ToList(), now = isAt[group.Key].ToList();
                byte[] stripped = Reshape(to, from, looks[before[0]], null);
                if (before.All(i => Entries.Same(earlier[i], stripped))) continue;

                bool stay = before.All(i => i < written.Count && written[i] == group.Key);
                bool differ = before.Any(i => !Entries.Same(earlier[i], earlier[before[0]]));
                bool certain = now.Count == before.Count ? !differ || keepsOrder : !adds && (!differ || now.Count == 0);
                if (!stay && !certain) throw new ArgumentException($"Entry {before[0]} is changed, and has members which this program does not know: update it.");

                var places = stay ? before : now;
                for (int k = 0; k < places.Count; k++) origins[places[k]] = earlier[before[k]];
            }
            return origins;
        }

        private static bool IsSubsequence(List<string> a, List<string> b) => b.Aggregate(0, (n, x) => n < a.Count && a[n] == x ? n + 1 : n) == a.Count;

        private static byte[]? At(List<byte[]> list, int i) => i < list.Count ? list[i] : null;

        /// <summary>The members or elements of a value. Those of a row become ints.</summary>
        private static List<byte[]> Split(TypeSpec t, byte[]? value)
        {
            if (!t.Row || value == null) return Entries.OfList(value);
            var r = new Reader(value);
            r.Bin();
            var members = new List<byte[]>();
            foreach (var m in t.Parts) members.Add(new Writer().Int(m.Packing!.Read(ref r, true)).Span.ToArray());
            return members;
        }

        private static byte[] Join(TypeSpec t, IEnumerable<byte[]> all)
        {
            var parts = all.ToList();
            var w = t.Row ? new Writer().Bin(t.Parts.Sum(m => m.Packing!.Size)) : new Writer().Array(parts.Count);
            for (int i = 0; i < parts.Count; i++)
            {
                if (t.Row) t.Parts[i].Packing!.Write(w, new Reader(parts[i]).Int(), true);
                else w.Raw(parts[i]);
            }
            return w.Span.ToArray();
        }

        /// <summary>The value of a new part, as fields.Type.Zero has it.</summary>
        private static byte[] Zero(TypeSpec t)
        {
            if (t.Is == "struct") return Join(t, t.Parts.Select(Zero));
            if (t.Is == "list") return Join(t, Enumerable.Repeat(Zero(t.Parts[0]), (int)t.Least));
            double near = t.Min > 0 ? t.Min.Value : t.Max < 0 ? t.Max.Value : 0;
            var w = new Writer();
            _ = t.Is switch
            {
                "bool" => w.Bool(false),
                "float32" => w.Float32((float)near),
                "float64" => w.Float64(near),
                "string" => w.String(new string('\0', (int)t.Least)),
                "bytes" => w.Bytes(new byte[(int)t.Least]),
                "id" => w.Id(default),
                "map" => w.Map(0),
                _ => w.Exact(Math.Max(t.Least, Math.Min(t.Most, 0))),
            };
            return t.Choices != null && t.Check(w.Span) != null ? t.Choices[0] : w.Span.ToArray();
        }
    }
}
