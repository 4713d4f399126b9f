#nullable enable
using System;

// A namespace of its own, so that the name Walls cannot collide with a class of a game.
namespace Otpd.Tiles
{
    /// <summary>
    /// Sliding and rays on square tiles: the twin of the Go package tiles, whose comments explain the steps. The
    /// arithmetic is the same operation by operation, so that a client predicts a step to the last bit. Lengths are in
    /// tiles. A point is valid if both coordinates are between -1e9 and 1e9.
    /// </summary>
    public sealed class Walls
    {
        private const double MaxCoordinate = 1e9;
        private const double MaxMove = 256;
        private const double MaxRadius = 8;
        private const double MaxPart = 0.25;
        private const int MaxRay = 4096;
        private const double Gap = 0.01;
        private const double Rounding = 0.0075;
        private const double Flush = 1e-6;

        private readonly Func<int, int, bool> blocks;

        /// <param name="blocks">Whether the tile (x, y) blocks. It is also asked about tiles off the map.</param>
        public Walls(Func<int, int, bool> blocks) => this.blocks = blocks;

        /// <summary>
        /// Returns where a body ends up that tries to move. The body is a square that extends the radius to each side.
        /// It stops 0.01 before a wall, and keeps the part of its movement that runs along the wall.
        /// </summary>
        /// <remarks>
        /// A move of more than 256 along an axis is shortened to that, and the radius is brought between 0.01 and 8.
        /// The body stays if its position is not valid, or if the move or the radius is NaN or infinite.
        /// </remarks>
        public (double X, double Y) Slide((double X, double Y) from, (double X, double Y) by, double radius)
        {
            bool finite = double.IsFinite(by.X) && double.IsFinite(by.Y) && double.IsFinite(radius);
            if (!Valid(from) || !finite) return from;
            radius = Math.Clamp(radius, Gap, MaxRadius);

            double longest = Math.Max(Math.Abs(by.X), Math.Abs(by.Y));
            if (longest > MaxMove)
            {
                by = (by.X / longest * MaxMove, by.Y / longest * MaxMove);
                longest = MaxMove;
            }

            var at = from;
            double parts = Math.Ceiling(longest / MaxPart);
            for (int i = 0; i < parts; i++)
            {
                at.X = Advance(at, by.X / parts, radius, Covered(from.Y, at.Y, radius), alongX: true);
                at.Y = Advance(at, by.Y / parts, radius, Covered(from.X, at.X, radius), alongX: false);
            }
            return at;
        }

        /// <summary>
        /// Follows the straight line between two points. If it is not Clear, then End is where it meets the first wall,
        /// moved 0.01 into the last free tile. A line exactly through a corner is blocked by any tile there.
        /// </summary>
        /// <remarks>
        /// A ray that has entered 4,096 tiles ends as if the next one were a wall. It ends at its start if that is in a
        /// wall, or if either point is not valid.
        /// </remarks>
        public ((double X, double Y) End, bool Clear) Ray((double X, double Y) from, (double X, double Y) to)
        {
            if (!Valid(from) || !Valid(to) || blocks(Floor(from.X), Floor(from.Y))) return (from, false);

            var origin = to.X < from.X ? to : from;
            var (dx, dy) = (to.X - from.X, to.Y - from.Y);
            var (x, y) = (Floor(from.X), Floor(from.Y));
            var (lastX, lastY) = (Floor(to.X), Floor(to.Y));

            for (int entered = 0; x != lastX || y != lastY; entered++)
            {
                var (nextX, nextY) = (Math.Clamp(lastX, x - 1, x + 1), Math.Clamp(lastY, y - 1, y + 1));
                var (edgeX, edgeY) = (Math.Max(x, nextX), Math.Max(y, nextY));

                if (nextX != x && nextY != y)
                {
                    var (timeX, timeY) = ((edgeX - origin.X) / dx, (edgeY - origin.Y) / dy);
                    if (timeX < timeY) nextY = y;
                    else if (timeY < timeX) nextX = x;
                }

                if (entered < MaxRay && CanStep(x, y, nextX, nextY))
                {
                    (x, y) = (nextX, nextY);
                    continue;
                }

                double hitX = nextX != x ? edgeX : from.X + (edgeY - from.Y) * dx / dy;
                double hitY = nextX != x ? from.Y + (edgeX - from.X) * dy / dx : edgeY;
                return ((Math.Clamp(hitX, x + Gap, x + 1 - Gap), Math.Clamp(hitY, y + Gap, y + 1 - Gap)), false);
            }
            return (to, true);
        }

        private static bool Valid((double X, double Y) p) =>
            Math.Abs(p.X) <= MaxCoordinate && Math.Abs(p.Y) <= MaxCoordinate;

        private static int Floor(double value) => (int)Math.Floor(value);

        /// <summary>The first and last tile on one axis that a body may cover once its position is rounded.</summary>
        private static (int First, int Last) Covered(double start, double at, double radius)
        {
            double low = at >= start ? Math.Max(at - Rounding, start) : at - Rounding;
            double high = at <= start ? Math.Min(at + Rounding, start) : at + Rounding;
            return (Floor(low - radius + Flush), Floor(high + radius - Flush));
        }

        /// <summary>Moves a body along one axis, up to the first blocked row or column ahead of its center.</summary>
        private double Advance((double X, double Y) body, double by, double radius, (int, int) across, bool alongX)
        {
            double at = alongX ? body.X : body.Y;
            var center = (Floor(at), Floor(alongX ? body.Y : body.X));
            double to = at + by;
            double reach = radius + Gap;

            if (by > 0)
            {
                for (int i = Floor(at) + 1; i <= Floor(to + reach); i++)
                {
                    if (Blocked(i, across, center, alongX)) return Math.Max(at, Math.Min(to, i - reach));
                }
            }
            else if (by < 0)
            {
                for (int i = Floor(at) - 1; i >= Floor(to - reach); i--)
                {
                    if (Blocked(i, across, center, alongX)) return Math.Min(at, Math.Max(to, i + 1 + reach));
                }
            }
            return to;
        }

        /// <summary>
        /// Whether a column, or else a row, blocks a body. A wall that its side already reaches into does not count.
        /// </summary>
        private bool Blocked(int line, (int First, int Last) across, (int Along, int Across) center, bool column)
        {
            bool Wall(int along, int aside) => column ? blocks(along, aside) : blocks(aside, along);

            for (int i = across.First; i <= across.Last; i++)
            {
                if (Wall(line, i) && (i == center.Across || !Wall(center.Along, i))) return true;
            }
            return false;
        }

        /// <summary>Whether a neighboring tile is free, and can be reached without cutting a corner.</summary>
        private bool CanStep(int x, int y, int nextX, int nextY)
        {
            if (x == nextX || y == nextY) return !blocks(nextX, nextY);
            return !blocks(nextX, nextY) && !blocks(nextX, y) && !blocks(x, nextY);
        }
    }
}
