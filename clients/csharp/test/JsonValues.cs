#nullable enable
using System;
using System.Collections;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using System.Text;

namespace Otpd.Tests
{
    /// <summary>Values in the JSON form of the driver protocol. The library needs no reflection; the driver uses it to stay short.</summary>
    internal static class JsonValues
    {
        private static readonly CultureInfo Plain = CultureInfo.InvariantCulture;

        /// <summary>Throws if the type cannot hold the value.</summary>
        public static object Read(Type t, Json j)
        {
            string text = j.Text ?? "";
            if (t == typeof(DoId)) return DoId.Parse(text);
            if (t == typeof(Duration)) return new Duration(long.Parse(text, Plain));
            if (t == typeof(DateTime)) return DateTime.Parse(text, Plain, DateTimeStyles.RoundtripKind);
            if (t == typeof(byte[])) return Enumerable.Range(1, text.Length / 2 - 1).Select(i => Convert.ToByte(text.Substring(2 * i, 2), 16)).ToArray();
            if (t == typeof(double)) return text == "-0" ? -0.0 : j.Number; // Mono drops the sign
            if (t == typeof(float))
            {
                double wide = (double)Read(typeof(double), j);
                return double.IsFinite(wide) && !float.IsFinite((float)wide) ? throw new OverflowException($"A float cannot hold {text}.") : (float)wide;
            }
            if (t.IsPrimitive || t == typeof(string)) return Convert.ChangeType(text, t, Plain);
            if (!t.IsInterface)
            {
                var make = t.GetConstructors().Single();
                return make.Invoke(make.GetParameters().Select(p => Read(p.ParameterType, j[char.ToUpperInvariant(p.Name![0]) + p.Name.Substring(1)]!)).ToArray());
            }
            var types = t.GetGenericArguments();
            object all = Activator.CreateInstance((types.Length == 1 ? typeof(List<>) : typeof(Dictionary<,>)).MakeGenericType(types))!;
            for (int i = 0; i < j.Items.Count; i++)
            {
                if (all is IDictionary map) map[j.Keys[i]] = Read(types[1], j.Items[i]);
                else ((IList)all).Add(Read(types[0], j.Items[i]));
            }
            return all;
        }

        /// <summary>Writes a value of the game, or an anonymous object. Members that are null are left out.</summary>
        public static string Write(object? v) => v switch
        {
            null => "null",
            bool b => b ? "true" : "false",
            string s => Quote(s),
            DoId or long or ulong => Quote(Convert.ToString(v, Plain)!),
            Duration d => Write(d.Nanoseconds),
            DateTime t => Quote(t.ToString("O", Plain)),
            byte[] b => Quote("0x" + BitConverter.ToString(b).Replace("-", "")),
            float f => Write((double)f),
            double d => d == 0 && double.IsNegative(d) ? "\"-0\"" : double.IsFinite(d) ? d.ToString("G17", Plain) : Quote(d.ToString(Plain)),
            IFormattable n => n.ToString(null, Plain),
            IDictionary map => Members(map.Keys.Cast<string>().Select(key => (key, (object?)map[key]))),
            IEnumerable list => "[" + string.Join(",", list.Cast<object>().Select(Write)) + "]",
            _ => Members(v.GetType().GetFields().Select(f => (f.Name, (object?)f.GetValue(v))).Concat(v.GetType().GetProperties().Select(p => (p.Name, (object?)p.GetValue(v))))),
        };

        private static string Members(IEnumerable<(string Name, object? Value)> all) =>
            "{" + string.Join(",", all.Where(m => m.Value != null).Select(m => Quote(m.Name) + ":" + Write(m.Value))) + "}";

        private static string Quote(string s) =>
            s.Aggregate(new StringBuilder("\""), (b, c) => c is < ' ' or '"' or '\\' ? b.Append($"\\u{(int)c:x4}") : b.Append(c)).Append('"').ToString();
    }
}
