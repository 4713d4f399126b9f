#nullable enable
using System;
using System.Collections.Generic;

namespace Otpd
{
    /// <summary>The entries of maps and lists: patches that bring single ones, and which of them have changed.</summary>
    internal static class Entries
    {
        /// <summary>Writes the value that a patch makes of its base.</summary>
        public static void Patch(Writer w, bool map, ReadOnlySpan<byte> value, ReadOnlySpan<byte> patch)
        {
            var changes = new Reader(patch);
            changes.Int(); // the checksum of the base
            // The header comes first and has the count, so the first run only counts.
            if (map) Merge(w.Map(Merge(null, new Reader(value), changes)), new Reader(value), changes);
            else Splice(w.Array(Splice(null, new Reader(value), changes)), new Reader(value), changes);
        }

        /// <summary>The encoded elements of a list; none for null.</summary>
        public static List<byte[]> OfList(byte[]? value)
        {
            var r = new Reader(value);
            var list = new List<byte[]>();
            for (int n = value == null ? 0 : r.Array(); n > 0; n--) list.Add(r.Value().ToArray());
            return list;
        }

        /// <summary>The encoded elements of a map, in the order in which they travel; none for null.</summary>
        public static SortedDictionary<string, byte[]> OfMap(byte[]? value)
        {
            var r = new Reader(value);
            var map = new SortedDictionary<string, byte[]>(Comparer<string>.Create(Codec.ByUtf8));
            for (int n = value == null ? 0 : r.Map(); n > 0; n--) map[r.String()] = r.Value().ToArray();
            return map;
        }

        public static bool Same(byte[]? a, byte[]? b) => a.AsSpan().SequenceEqual(b);

        /// <summary>The runs in which two lists differ: X elements from I in a, and Y from J in b. In an array no element changes its place.</summary>
        public static IEnumerable<(int I, int J, int X, int Y)> Splices(List<byte[]> a, List<byte[]> b, bool array)
        {
            int i = 0, j = 0, m = a.Count, n = b.Count;
            for (Skip(); i < m && j < n && Same(a[m - 1], b[n - 1]); n--) m--;
            for (; i < m || j < n; Skip())
            {
                var (x, y) = Nearest();
                yield return (i, j, x, y);
                (i, j) = (i + x, j + y);
            }

            bool Match(int x, int y) => i + x < m && j + y < n && Same(a[i + x], b[j + y]);

            void Skip()
            {
                for (; Match(0, 0); j++) i++;
            }

            (int, int) Nearest()
            {
                for (int d = 1; d < Math.Max(m - i, n - j); d++)
                {
                    if (Match(d, d)) return (d, d);
                    if (!array && Match(d, 0)) return (d, 0);
                    if (!array && Match(0, d)) return (0, d);
                }
                return (m - i, n - j);
            }
        }

        /// <summary>Both maps ascend by key. Returns the number of entries.</summary>
        private static int Merge(Writer? w, Reader value, Reader changes)
        {
            int count = 0;
            for (int a = value.Map(), b = changes.Map(); a > 0 || b > 0;)
            {
                int order = a == 0 ? 1 : b == 0 ? -1 : new Reader(value.Rest).Utf8().SequenceCompareTo(new Reader(changes.Rest).Utf8());
                ReadOnlySpan<byte> key = default, element = default;
                if (order <= 0)
                {
                    key = value.Value();
                    element = value.Value();
                    a--;
                }
                if (order >= 0)
                {
                    key = changes.Value();
                    element = changes.Value();
                    b--;
                }
                if (element[0] == 0xc0) continue;
                w?.Raw(key).Raw(element);
                count++;
            }
            return count;
        }

        /// <summary>Returns the number of elements.</summary>
        private static int Splice(Writer? w, Reader value, Reader changes)
        {
            int count = 0, left = value.Array();
            for (int n = changes.Array(); n > 0; n--)
            {
                changes.Array();
                for (long index = changes.Int(); count < index; count++, left--) Copy(ref value, w);
                for (long removed = changes.Int(); removed > 0; removed--, left--) value.Value();
                for (int added = changes.Array(); added > 0; added--, count++) Copy(ref changes, w);
            }
            w?.Raw(value.Rest);
            return count + left;
        }

        private static void Copy(ref Reader from, Writer? to)
        {
            var element = from.Value();
            to?.Raw(element);
        }
    }
}
