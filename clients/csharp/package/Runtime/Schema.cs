#nullable enable
using System;
using System.Collections.Generic;
using System.Linq;

namespace Otpd
{
    /// <summary>A game's classes, as /schema.json describes them: see docs/games/writing-a-client.md.</summary>
    internal sealed class Schema
    {
        public Schema(string json)
        {
            var j = Json.Parse(json);
            Hash = Unhex(j["hash"]);
            Classes = j["classes"]!.Items.Select(c => new ClassSpec(c)).ToArray();
            Named = Classes.ToDictionary(c => c.Name);
            UberDogs = j["uberdogs"]!.Keys.ToDictionary(DoId.Parse, id => j["uberdogs"]![id]!.Text!);
            Anonymous = new HashSet<DoId>(Texts(j["anonymous"]).Select(DoId.Parse));
        }

        public byte[] Hash { get; }

        /// <summary>In the order of their numbers.</summary>
        public ClassSpec[] Classes { get; }

        public Dictionary<string, ClassSpec> Named { get; }

        /// <summary>The class of each UberDOG.</summary>
        public Dictionary<DoId, string> UberDogs { get; }

        /// <summary>The UberDOGs that can be called before the login.</summary>
        public HashSet<DoId> Anonymous { get; }

        public static byte[] Unhex(Json? j) => Enumerable.Range(0, (j?.Text?.Length ?? 0) / 2).Select(i => Convert.ToByte(j!.Text!.Substring(2 * i, 2), 16)).ToArray();

        public static string[] Texts(Json? j) => j?.Items.Select(x => x.Text!).ToArray() ?? Array.Empty<string>();
    }

    internal sealed class ClassSpec
    {
        private readonly Dictionary<long, FieldSpec> numbered;

        public ClassSpec(Json j)
        {
            Name = j["name"]!.Text!;
            Parents = string.Join(", ", Schema.Texts(j["parents"]));
            Fields = j["fields"]!.Items.Select((f, i) => new FieldSpec(f, i)).ToArray();
            numbered = Fields.ToDictionary(f => (long)f.Number);
            Named = Fields.ToDictionary(f => f.Name);
        }

        public string Name { get; }

        public string Parents { get; }

        /// <summary>Including the inherited ones, ascending by number.</summary>
        public FieldSpec[] Fields { get; }

        public Dictionary<string, FieldSpec> Named { get; }

        public FieldSpec? Find(long number) => numbered.TryGetValue(number, out var f) ? f : null;
    }

    internal sealed class FieldSpec
    {
        public FieldSpec(Json j, int index)
        {
            (Index, Number, Name) = (index, (int)j["n"]!.Number, j["name"]!.Text!);
            Type = j["type"] is { } type ? new TypeSpec(type) : null;
            Reply = j["reply"] is { } reply ? new TypeSpec(reply) : null;
            Parts = j["parts"]?.Items.Select(n => (int)n.Number).ToArray();
            Zero = Schema.Unhex(j["zero"]);
            (Send, Hidden, Line) = (j["send"]?.Text, j["hidden"]?.Text, j["line"]?.Text);
            (Latest, Position, Predicted) = (j["latest"] != null, j["position"] != null, j["predicted"] != null);
            (Rate, Timeout) = (j["input"]?.Number ?? 0, j["timeout"]?.Number);
            Keywords = (j["keywords"]?.Text ?? "").Split(' ', ',', '|');
            HasEntries = j["kind"] == null && Type?.Is is "list" or "map";
            var compared = j["keywords"]?.Text?.Replace(" index", ""); // an index matters only to the database
            Meaning = $"{Name} {j["kind"]?.Text} {string.Join(",", Schema.Texts(j["parts"]))} {Send} {Rate} {compared}";
        }

        /// <summary>Its place in <see cref="ClassSpec.Fields"/>.</summary>
        public int Index { get; }

        public int Number { get; }

        public string Name { get; }

        /// <summary>Of the value or argument. A molecular field may have none.</summary>
        public TypeSpec? Type { get; }

        public TypeSpec? Reply { get; }

        /// <summary>The numbers of a molecular field's parts.</summary>
        public int[]? Parts { get; }

        /// <summary>The value of a field that nobody has set.</summary>
        public byte[] Zero { get; }

        /// <summary>Who may set or send it: <c>all</c> or the <c>owner</c>.</summary>
        public string? Send { get; }

        /// <summary>From whom the value may be hidden: <c>others</c> than the owner, or <c>all</c>.</summary>
        public string? Hidden { get; }

        /// <summary>Its line in the schema's text. Only the class that declares the field has it.</summary>
        public string? Line { get; }

        public bool Latest { get; }

        public bool Position { get; }

        public bool Predicted { get; }

        public bool HasEntries { get; }

        /// <summary>The steps per second of an input.</summary>
        public double Rate { get; }

        /// <summary>Of a call, in milliseconds.</summary>
        public double? Timeout { get; }

        /// <summary>What must be the same in two schemas, besides the types and the default.</summary>
        public string Meaning { get; }

        /// <summary>The <see cref="Motion{T}"/> that all objects with this field share, once one needs it.</summary>
        public object? Motion { get; set; }

        private string[] Keywords { get; }

        public bool Has(string keyword) => Array.IndexOf(Keywords, keyword) >= 0;
    }
}
