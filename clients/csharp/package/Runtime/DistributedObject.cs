#nullable enable
using System;
using System.Threading.Tasks;

namespace Otpd
{
    /// <summary>An object of the world. <c>otpd schema cs</c> generates a subclass for each class of the game, with a property for each field.</summary>
    public abstract class DistributedObject
    {
        private int pendingMoves;
        private Location trueLocation; // while moves are pending: the location without them
        private Handlers<Action<bool>> left;
        private Handlers<Action> moved;

        /// <summary>For generated code.</summary>
        protected DistributedObject(Origin origin)
        {
            (Session, Class, Id) = (origin.Session, origin.Class, origin.Id);
            Fields = new Field?[Class.Own.Fields.Length];
        }

        /// <summary>It has left the view for good: if it comes back, it is a new instance. The argument says that it was deleted.</summary>
        public event Action<bool>? Left { add => left.Add(value); remove => left.Remove(value); }

        /// <summary>It is in another zone, and this client has not moved it there.</summary>
        public event Action? Moved { add => moved.Add(value); remove => moved.Remove(value); }

        /// <summary>Its id.</summary>
        public DoId Id { get; }

        /// <summary>The name of its class in the schema.</summary>
        public string ClassName => Class.Own.Name;

        /// <summary>Where it is. This client's own move shows at once.</summary>
        public Location Location { get; private set; }

        /// <summary>This client may do what only owners may.</summary>
        public bool Owned { get; internal set; }

        /// <summary>It has not left.</summary>
        public bool Here { get; private set; } = true;

        internal Session Session { get; }

        internal BoundClass Class { get; }

        /// <summary>As <see cref="ClassSpec.Fields"/>. A molecular field is null.</summary>
        internal Field?[] Fields { get; }

        /// <summary>How requests name it: by its alias, or an UberDOG by its negated number.</summary>
        internal long Ref { get; set; }

        /// <summary>The incarnation in its version.</summary>
        internal long Life { get; set; }

        internal SmallValues.Base? SmallBases { get; set; }

        /// <summary>Null unless a timeline follows the object.</summary>
        internal Mover? Mover { get; set; }

        /// <summary>How many milliseconds apart its positions come, if the server says they are rare; else 0.</summary>
        internal double Interval { get; private set; }

        /// <summary>For how long the server has last said that its inputs wait there, and when it said so.</summary>
        internal (double Wait, double At) InputQueue { get; set; }

        internal bool Seen { get; set; }

        internal bool Declared { get; set; }

        /// <summary>The game was told of it, and not yet that it has left.</summary>
        internal bool Entered { get; set; }

        /// <summary>It is an UberDOG that the server does not have.</summary>
        internal bool Unbound { get; set; }

        /// <summary>Sets several fields, all or none, as in <c>me.Set(me.Mood.To("calm"), me.Level.To(3))</c>. See <see cref="Field{T}.Set"/>.</summary>
        public Task Set(params Assignment[] values) => Session.Writes.Put(this, values, null);

        /// <summary>Moves an object that this client owns, through a door for example, and sets fields with that.</summary>
        public Task Move(Location to, params Assignment[] values) => Session.Writes.Put(this, values, to);

        /// <inheritdoc/>
        public override string ToString() => $"{ClassName} {Id}";

        /// <summary>For generated code. A subclass that redefines a field with another type binds its name again.</summary>
        protected T Bind<T>(string name, T field) where T : Field
        {
            field.Object = this;
            if (!Class.Own.Named.TryGetValue(name, out var spec) || spec.Parts != null) return field;
            Fields[spec.Index]?.Declare(null);
            Fields[spec.Index] = field;
            field.Declare(spec);
            return field;
        }

        internal Field? Find(long number) => Class.Own.Find(number) is { } spec ? Fields[spec.Index] : null;

        internal void MustBeHere()
        {
            if (!Here) throw new InvalidOperationException($"The {this} has left. After a new session, Own and OnEnter give new objects.");
        }

        internal void Leave(bool deleted)
        {
            bool known = Entered;
            Here = Entered = false; // a write that fails later is undone without a handler
            Mover?.Leave();
            Mover = null;
            if (known) Session.Loop.Tell(left, deleted);
        }

        internal void HearInterval(double interval)
        {
            Interval = interval;
            Mover?.TakeInterval();
        }

        internal void HearLocation(Location at)
        {
            if (pendingMoves > 0) trueLocation = at;
            if (pendingMoves > 0 || at == Location) return;
            Location = at;
            Mover?.Update();
            if (Entered) Session.Loop.Tell(moved);
        }

        internal void HoldLocation(Location to)
        {
            if (pendingMoves++ == 0) trueLocation = Location;
            Location = to;
            Mover?.Update();
        }

        /// <summary>Settles a move. The argument is where the server has the object, or nowhere if that is not known.</summary>
        internal void ReleaseLocation(Location at)
        {
            pendingMoves--;
            HearLocation(at.Parent.IsNone ? trueLocation : at);
        }
    }

    /// <summary>What the library passes to the constructor of a generated class.</summary>
    public readonly struct Origin
    {
        internal Origin(Session session, BoundClass bound, DoId id) => (Session, Class, Id) = (session, bound, id);

        /// <summary>The class to make.</summary>
        public string ClassName => Class.Own.Name;

        internal Session Session { get; }

        internal BoundClass Class { get; }

        internal DoId Id { get; }
    }
}
