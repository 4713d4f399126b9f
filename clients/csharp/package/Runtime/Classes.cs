#nullable enable
using System;
using System.Collections.Generic;
using System.Linq;

namespace Otpd
{
    /// <summary>A class of the game, and what the server has of it. Objects keep theirs, so it is updated in place.</summary>
    internal sealed class BoundClass
    {
        public BoundClass(ClassSpec own) => (Own, Served, Longer) = (own, new FieldSpec?[own.Fields.Length], new bool[own.Fields.Length]);

        public ClassSpec Own { get; }

        /// <summary>For each field, the server's declaration; null if it has none.</summary>
        public FieldSpec?[] Served { get; }

        /// <summary>For each field, whether the server's types are longer.</summary>
        public bool[] Longer { get; }
    }

    /// <summary>The classes of the game, by the numbers that the server uses for them.</summary>
    internal sealed class Classes
    {
        private BoundClass?[] numbered = Array.Empty<BoundClass>();

        public Classes(Schema own)
        {
            Own = Server = own;
            Named = own.Classes.ToDictionary(c => c.Name, c => new BoundClass(c));
            Adopt(own);
        }

        public Schema Own { get; }

        /// <summary>The game's own until the server has sent another.</summary>
        public Schema Server { get; private set; }

        public Dictionary<string, BoundClass> Named { get; }

        /// <summary>Null for a class that this client does not know.</summary>
        public BoundClass? Find(long number) => number >= 0 && number < numbered.Length ? numbered[number] : null;

        /// <summary>Takes in a compatible schema of the server.</summary>
        public void Adopt(Schema server)
        {
            Server = server;
            foreach (var bound in Named.Values)
            {
                var served = server.Named.GetValueOrDefault(bound.Own.Name);
                foreach (var f in bound.Own.Fields)
                {
                    var s = bound.Served[f.Index] = served?.Find(f.Number);
                    bound.Longer[f.Index] = s != f && (Shapes.Longer(s?.Type, f.Type) || Shapes.Longer(s?.Reply, f.Reply));
                }
            }
            Number(server.Classes.Select(c => c.Name));
        }

        public void Number(IEnumerable<string> names) => numbered = names.Select(name => Named.GetValueOrDefault(name)).ToArray();
    }
}
