#nullable enable
using System;
using System.Collections.Generic;

namespace Otpd
{
    /// <summary>The grids that parents have, which decide in which zone a position is.</summary>
    internal sealed class Grids
    {
        private readonly Dictionary<DoId, (long Start, long Cols, long Rows, double Cell, long Radius, double Hysteresis)> grids = new();

        /// <summary>Takes in a Ground frame.</summary>
        public void Hear(ref Reader r)
        {
            var parent = r.Id();
            grids.Remove(parent);
            if (r.Nil()) return;
            r.Array();
            grids[parent] = (r.Int(), r.Int(), r.Int(), r.Float(), r.Int(), r.Float());
        }

        public void Clear() => grids.Clear();

        /// <summary>Returns where a new value of a field takes its object; null if that stays in its zone.</summary>
        public Location? Step(Field f, ReadOnlySpan<byte> value)
        {
            var at = f.Object.Location;
            if (!f.Spec.Position || !grids.TryGetValue(at.Parent, out var g)) return null;
            long cell = at.Zone - g.Start;
            if (cell < 0 || cell >= g.Cols * g.Rows) return null;
            var type = f.Served!.Type!;
            double x = type.Number(value, "X"), y = type.Number(value, "Y");
            if (Fits(x, y)) return null;
            double col = x / g.Cell + g.Cols / 2.0, row = y / g.Cell + g.Rows / 2.0;
            if (col >= 0 && col < g.Cols && row >= 0 && row < g.Rows) return new Location(at.Parent, (uint)(g.Start + (long)row * g.Cols + (long)col));
            // The game may have put it outside. Steps count from there unless they lead further out.
            var was = ((StateField)f).Shown;
            double wasX = type.Number(was, "X"), wasY = type.Number(was, "Y");
            if (!Fits(wasX, wasY) && Beyond(x, y) <= Beyond(wasX, wasY)) return null;
            throw new ArgumentException($"{f} cannot be {x}, {y}: the grid ends at ±{g.Cols * g.Cell / 2}, ±{g.Rows * g.Cell / 2}.");

            bool Fits(double px, double py) => Near(px / g.Cell + g.Cols / 2.0, cell % g.Cols, g.Hysteresis / g.Cell) &&
                Near(py / g.Cell + g.Rows / 2.0, cell / g.Cols, g.Hysteresis / g.Cell);

            // The square of the distance from the grid.
            double Beyond(double px, double py) =>
                Math.Pow(Math.Max(0, Math.Abs(px) - g.Cols * g.Cell / 2), 2) + Math.Pow(Math.Max(0, Math.Abs(py) - g.Rows * g.Cell / 2), 2);
        }

        private static bool Near(double at, long cell, double margin) => at >= cell - margin && at <= cell + 1 + margin;
    }
}
