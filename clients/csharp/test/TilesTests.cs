#nullable enable
using Otpd.Tiles;
using System;
using System.IO;
using System.Linq;
using static Otpd.Tests.UnitTests;

namespace Otpd.Tests
{
    internal static class TilesTests
    {
        /// <summary>scripts/csharp.sh copies tiles/testdata/vectors.txt, which describes its own format.</summary>
        public static void VectorsHold()
        {
            var walls = new Walls((_, _) => false);
            int count = 0;

            foreach (string line in File.ReadLines(Path.Combine(AppContext.BaseDirectory, "vectors.txt")))
            {
                string[] words = line.Split(' ');
                if (words[0] == "world") walls = new Walls((x, y) => words[1 + (y & 7)][x & 7] == '#');
                if (words[0] != "slide" && words[0] != "ray") continue;

                double[] n = words.Skip(1).TakeWhile(word => word != "=").Select(Number).ToArray();
                Equal(line.Split(" = ")[1], words[0] == "slide" ? Slide(walls, n) : Ray(walls, n));
                count++;
            }
            Check(count > 500);
        }

        private static string Slide(Walls walls, double[] n) => Bits(walls.Slide((n[0], n[1]), (n[2], n[3]), n[4]));

        private static string Ray(Walls walls, double[] n)
        {
            var (end, clear) = walls.Ray((n[0], n[1]), (n[2], n[3]));
            return Bits(end) + (clear ? " clear" : " blocked");
        }

        private static double Number(string bits) => BitConverter.Int64BitsToDouble(Convert.ToInt64(bits, 16));

        private static string Bits((double X, double Y) p) =>
            $"{BitConverter.DoubleToInt64Bits(p.X):x16} {BitConverter.DoubleToInt64Bits(p.Y):x16}";
    }
}
