#nullable enable
using System;
using System.Collections.Generic;
using System.Linq;

namespace Otpd
{
    /// <summary>
    /// The pattern of a string. .NET's regular expressions differ from Go's, so the daemon compiles it to an automaton (do/dc/jspattern.go),
    /// and this runs that in linear time.
    /// </summary>
    internal sealed class Pattern
    {
        private const int Match = -1, NoCharacter = -1;

        /// <summary>Each is empty, an assertion, or a set of characters such as <c>[a-z\u{e9}]</c>.</summary>
        private readonly string[] tests;
        /// <summary>For the tests that are sets: the first and last code point of each range.</summary>
        private readonly List<(int First, int Last)>?[] sets;
        /// <summary>Each is the index of a test, and then the steps that follow if it passes.</summary>
        private readonly int[][] steps;

        public Pattern(Json program)
        {
            tests = program["tests"]!.Items.Select(t => t.Text!).ToArray();
            sets = tests.Select(t => t.StartsWith('[') ? Ranges(t) : null).ToArray();
            steps = program["steps"]!.Items.Select(s => s.Items.Select(n => (int)n.Number).ToArray()).ToArray();
        }

        /// <summary>Whether all of the text matches.</summary>
        public bool Matches(string text)
        {
            var todo = new Stack<int>();
            todo.Push(0);
            var seen = new HashSet<int>();
            for (int at = 0, before = NoCharacter; todo.Count > 0; at += before > 0xffff ? 2 : 1)
            {
                int c = at < text.Length ? char.ConvertToUtf32(text, at) : NoCharacter;
                var next = new Stack<int>();
                seen.Clear();
                while (todo.TryPop(out int step))
                {
                    if (!seen.Add(step) || step == Match) continue;
                    var set = sets[steps[step][0]];
                    if (set?.Exists(range => range.First <= c && c <= range.Last) ?? Holds(tests[steps[step][0]], before, c))
                    {
                        foreach (int to in steps[step].AsSpan(1)) (set == null ? todo : next).Push(to);
                    }
                }
                if (c == NoCharacter) return seen.Contains(Match);
                (todo, before) = (next, c);
            }
            return false;
        }

        private static bool Holds(string assertion, int before, int after) => assertion switch
        {
            "^" => before == NoCharacter,
            "$" => after == NoCharacter,
            @"(?<![^\n])" => before is NoCharacter or '\n',
            @"(?![^\n])" => after is NoCharacter or '\n',
            @"\b" => IsWord(before) != IsWord(after),
            @"\B" => IsWord(before) == IsWord(after),
            _ => true,
        };

        private static bool IsWord(int c) => c is '_' or (>= '0' and <= '9') or (>= 'A' and <= 'Z') or (>= 'a' and <= 'z');

        private static List<(int First, int Last)> Ranges(string set)
        {
            var ranges = new List<(int, int)>();
            int at = 1;
            while (set[at] != ']')
            {
                int first = Next(), last = first;
                if (set[at] == '-')
                {
                    at++;
                    last = Next();
                }
                ranges.Add((first, last));
            }
            return ranges;

            int Next()
            {
                if (set[at] != '\\') return set[at++];
                int start = at + @"\u{".Length;
                at = set.IndexOf('}', start) + 1;
                return Convert.ToInt32(set[start..(at - 1)], 16);
            }
        }
    }
}
