#nullable enable
using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Text;

namespace Otpd
{
    /// <summary>A JSON value. netstandard2.1 has no parser, and the server describes its schema in JSON.</summary>
    internal sealed class Json
    {
        private const int MaxDepth = 200;

        /// <summary>A string, or the source of a number, true or false, so that no digit is lost. Null for all others.</summary>
        public string? Text { get; private set; }

        /// <summary>The elements of an array, or the values of an object, in order.</summary>
        public List<Json> Items { get; } = new();

        public List<string> Keys { get; } = new();

        /// <summary>A member of an object; null if it is missing.</summary>
        public Json? this[string key] => Keys.IndexOf(key) is >= 0 and var i ? Items[i] : null;

        public double Number => double.Parse(Text ?? "", NumberStyles.Float, CultureInfo.InvariantCulture);

        /// <summary>Throws InvalidDataException if the text is not JSON.</summary>
        public static Json Parse(string text)
        {
            int at = 0;
            var v = Value(0);
            return text.AsSpan(at).IsWhiteSpace() ? v : throw Wrong();

            InvalidDataException Wrong() => new($"The JSON is invalid at character {at}.");

            char Next() => at < text.Length ? text[at++] : throw Wrong();

            bool Take(char c)
            {
                while (at < text.Length && char.IsWhiteSpace(text[at])) at++;
                if (at == text.Length || text[at] != c) return false;
                at++;
                return true;
            }

            Json Value(int depth)
            {
                if (depth > MaxDepth) throw Wrong();
                var v = new Json();
                char end = Take('[') ? ']' : Take('{') ? '}' : '\0';
                if (end == '\0') v.Text = Take('"') ? Quoted() : Word();
                while (end != '\0' && !Take(end))
                {
                    if (v.Items.Count > 0 && !Take(',')) throw Wrong();
                    if (end == '}') v.Keys.Add(Take('"') ? Quoted() : throw Wrong());
                    if (end == '}' && !Take(':')) throw Wrong();
                    v.Items.Add(Value(depth + 1));
                }
                return v;
            }

            string? Word()
            {
                int start = at;
                while (at < text.Length && (char.IsLetterOrDigit(text[at]) || text[at] is '+' or '-' or '.')) at++;
                string word = at > start ? text[start..at] : throw Wrong();
                return word == "null" ? null : word;
            }

            string Quoted()
            {
                var s = new StringBuilder();
                for (char c = Next(); c != '"'; c = Next())
                {
                    s.Append(c != '\\' ? c : Next() switch { 'b' => '\b', 'f' => '\f', 'n' => '\n', 'r' => '\r', 't' => '\t', 'u' => Unit(), var same => same });
                }
                return s.ToString();
            }

            char Unit() => (at += 4) <= text.Length && ushort.TryParse(text.AsSpan(at - 4, 4), NumberStyles.AllowHexSpecifier, null, out ushort unit)
                ? (char)unit : throw Wrong();
        }
    }
}
