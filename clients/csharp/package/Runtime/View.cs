#nullable enable
using System;
using System.Collections.Generic;
using System.Linq;

namespace Otpd
{
    /// <summary>The objects that the session sees or owns, kept up to date by the server's frames.</summary>
    internal sealed class View
    {
        /// <summary>Aliases from here on name UberDOGs.</summary>
        private const long FirstUberDog = 1L << 31;
        /// <summary>The reason of a leave.</summary>
        private const int Deleted = 3;

        private readonly Classes classes;
        private readonly Loop loop;
        private readonly Func<BoundClass, DoId, DistributedObject> make;
        private readonly Dictionary<long, DistributedObject> aliases = new();
        private readonly SmallValues small;
        /// <summary>It is replaced, not changed, because handlers may add and remove handlers.</summary>
        private Subscription[] subscriptions = Array.Empty<Subscription>();

        public View(Classes classes, Loop loop, Func<BoundClass, DoId, DistributedObject> make)
        {
            (this.classes, this.loop, this.make) = (classes, loop, make);
            small = new SmallValues(ByAlias, (o, next) => Take(o, next.Field, next.Value.Span, Source.Latest, next.Serial));
        }

        /// <summary>How the values of a frame count.</summary>
        private enum Source { Snapshot, Update, Latest, Datagram }

        public Dictionary<DoId, DistributedObject> Objects { get; } = new();

        public Dictionary<DoId, DistributedObject> UberDogs { get; } = new();

        /// <summary>The server tells the intervals of all objects.</summary>
        public bool KnowsIntervals { get; private set; }

        public DistributedObject? ByAlias(long alias) => aliases.TryGetValue(alias, out var o) ? o : null;

        public IEnumerable<T> All<T>() => Objects.Values.Where(o => o.Entered).OfType<T>();

        /// <summary>Makes the UberDOGs, or brings them up to date with the server's schema.</summary>
        public void BindUberDogs()
        {
            foreach (var (id, name) in classes.Own.UberDogs)
            {
                if (!UberDogs.TryGetValue(id, out var o)) o = aliases[FirstUberDog + (long)id.Low] = UberDogs[id] = make(classes.Named[name], id);
                (o.Ref, o.Unbound) = (-(long)id.Low, !classes.Server.UberDogs.ContainsKey(id));
                foreach (var f in o.Fields.OfType<StateField>()) f.Forget(); // it may have another shape now
            }
        }

        public IDisposable OnEnter(Action<DistributedObject> handler)
        {
            var added = new Subscription(this, handler);
            subscriptions = subscriptions.Append(added).ToArray();
            foreach (var o in All<DistributedObject>().ToList()) added.Tell(o);
            return added;
        }

        public void KnowIntervals(bool complete)
        {
            if (complete == KnowsIntervals) return;

            KnowsIntervals = complete;
            foreach (var o in Objects.Values) o.Mover?.TakeInterval();
        }

        /// <summary>All objects leave.</summary>
        public void Clear()
        {
            foreach (var o in Objects.Values.ToList()) Leave(o, false);
        }

        /// <summary>Gives the objects the aliases of the daemon that has adopted the session, and drops those that it does not name.</summary>
        public void FailOver(Reader r)
        {
            DropSmallBases();
            var kept = new Dictionary<DoId, (long Alias, bool Seen, bool Owned, bool Declared)>();
            for (int n = r.Array(); n > 0; n--)
            {
                r.Array();
                kept[r.Id()] = (r.Int(), r.Bool(), r.Bool(), r.Bool());
            }
            var all = Objects.Values.Select(o => (Object: o, As: kept.GetValueOrDefault(o.Id))).ToList();
            foreach (var (o, _) in all) aliases.Remove(o.Ref);
            foreach (var (o, k) in all)
            {
                if ((o.Ref = k.Alias) != 0) aliases[k.Alias] = o;
            }
            foreach (var (o, k) in all) Keep(o, k.Seen, k.Owned, k.Declared, false);
        }

        /// <summary>Takes in a frame about objects, and ignores all others.</summary>
        public void Hear(Frame frame, ref Reader r)
        {
            switch (frame)
            {
                case Frame.Enter or Frame.EnterOwner: Enter(ref r, frame == Frame.EnterOwner); break;
                case Frame.Declare: Declare(r.Int(), r.Id(), classes.Find(r.Int())); break;
                case Frame.Aliases: Rename(ref r); break;
                case Frame.Returned: DropSmallBases(); break;
                case Frame.Intervals: Intervals(ref r); break;
                case Frame.InputsWait:
                    if (ByAlias(r.Int()) is { } steered) steered.InputQueue = (r.Int(), loop.Now);
                    break;
                case Frame.Small:
                    r.Int(); // only datagrams need the frame's number
                    small.Read(new Reader(r.Bytes()));
                    break;
                case Frame.LatestBatch: Batch(r.Int(), new Reader(r.Bytes())); break;
                case Frame.Datagram:
                case Frame.Leave or Frame.LeaveOwner or Frame.Undeclare or Frame.Location or Frame.Update or Frame.Updates or Frame.Values or Frame.Latest:
                    if (ByAlias(r.Int()) is { } o) Hear(o, frame, ref r);
                    break;
            }
        }

        private void Hear(DistributedObject o, Frame frame, ref Reader r)
        {
            switch (frame)
            {
                case Frame.Latest or Frame.Datagram:
                    ushort serial = (ushort)r.Int();
                    Take(o, r.Int(), r.Value(), frame == Frame.Latest ? Source.Latest : Source.Datagram, serial);
                    break;
                case Frame.Update: Take(o, r.Int(), r.Value(), Source.Update); break;
                case Frame.Updates:
                    for (int n = r.Map(); n > 0; n--) Take(o, r.Int(), r.Value(), Source.Update);
                    break;
                case Frame.Values: Snapshot(o, (ushort)r.Int(), false, ref r); break;
                case Frame.Location: o.HearLocation(r.Location()); break;
                default:
                    Keep(o, frame != Frame.Leave, frame != Frame.LeaveOwner, frame != Frame.Undeclare, frame != Frame.Undeclare && r.Int() == Deleted);
                    break;
            }
        }

        /// <summary>Takes away the reasons to keep an object that are false here. It leaves with the last one.</summary>
        private void Keep(DistributedObject o, bool seen, bool owned, bool declared, bool deleted)
        {
            bool disowned = o.Owned && !owned;
            (o.Seen, o.Owned, o.Declared) = (o.Seen && seen, o.Owned && owned, o.Declared && declared);
            if (!o.Seen && !o.Owned && !o.Declared) Leave(o, deleted);
            else if (disowned) Disown(o);
        }

        private void DropSmallBases()
        {
            foreach (var o in Objects.Values) o.SmallBases = null;
        }

        private void Intervals(ref Reader r)
        {
            KnowIntervals(r.Bool());

            long interval = r.Int();
            for (int n = r.Array(); n > 0; n--) ByAlias(r.Int())?.HearInterval(interval);
        }

        private void Batch(long field, Reader r)
        {
            uint alias = 0;
            ushort serial = 0;
            while (!r.Rest.IsEmpty)
            {
                alias += (uint)r.Int();
                serial += (ushort)r.Int();
                var value = r.Value();
                if (ByAlias(alias) is { } o) Take(o, field, value, Source.Latest, serial);
            }
        }

        /// <summary>Takes in one field. A part of a molecular one is no base for patches.</summary>
        private static void Take(DistributedObject o, long number, ReadOnlySpan<byte> value, Source source, ushort serial = 0, bool isPart = false)
        {
            if (o.Class.Own.Find(number) is not { } spec) return;
            if (spec.Parts != null)
            {
                var r = new Reader(value);
                r.Array();
                foreach (int part in spec.Parts) Take(o, part, r.Value(), source, serial, true);
                return;
            }
            var field = o.Fields[spec.Index]!;
            if (field is StateField state)
            {
                bool latest = source is Source.Latest or Source.Datagram;
                if (spec.HasEntries && !latest && !isPart) value = state.Whole(value);
                if (value[0] == 0xc0) value = state.Zero;
                // A Latest repeats what an update has of a latest field.
                if (latest ? !state.Fresh(serial) : source == Source.Update && spec.Latest) return;
                if (source == Source.Snapshot && state.HasOvertaken(serial)) return;
                state.ByDatagram = source == Source.Datagram;
            }
            field.Hear(value, source != Source.Snapshot);
        }

        /// <summary>Takes in the present values. A broadcast field that is not among them has none.</summary>
        private static void Snapshot(DistributedObject o, ushort serial, bool asOwner, ref Reader r)
        {
            var values = r.Rest;
            for (int n = r.Map(); n > 0; n--) Take(o, r.Int(), r.Value(), Source.Snapshot, serial);
            foreach (var field in o.Fields)
            {
                if (field is not StateField f || f.HasOvertaken(serial)) continue;
                (f.Serial, f.ByDatagram) = (serial, false);
                bool shown = f.Spec.Has("broadcast") || f.Spec.Has("clrecv") || asOwner && f.Spec.Has("ownrecv");
                if (o.Entered && shown && ValueOf(f, values).IsEmpty) f.Hear(f.Zero, false);
            }
        }

        /// <summary>Returns a field's value in a map of fields; empty if it is not there.</summary>
        public static ReadOnlySpan<byte> ValueOf(StateField f, ReadOnlySpan<byte> fields)
        {
            var r = new Reader(fields);
            for (int n = fields.IsEmpty ? 0 : r.Map(); n > 0; n--)
            {
                bool found = r.Int() == f.Spec.Number;
                var value = r.Value();
                if (found) return value[0] == 0xc0 ? f.Zero : value;
            }
            return default;
        }

        /// <summary>An object comes into view, or into this client's hands, or is sent once more.</summary>
        private void Enter(ref Reader r, bool asOwner)
        {
            var (alias, id, bound) = (r.Int(), r.Id(), classes.Find(r.Int()));
            if (bound == null) return;
            var (at, serial, owned) = (r.Location(), (ushort)r.Int(), asOwner || r.Bool());
            var version = new Reader(r.Value());
            version.Array();
            long life = version.Int();
            if (Objects.TryGetValue(id, out var old) && old.Entered && old.Life != life) Leave(old, true);
            if (old?.Session.Requests.Over != null) return; // its handler has closed the client
            var o = Name(alias, id, bound);
            (o.Life, o.Seen, o.Owned) = (life, o.Seen || !asOwner, o.Owned || owned);
            if (!asOwner) o.HearInterval(0);
            o.HearLocation(at);
            Snapshot(o, serial, asOwner, ref r);
            if (o.Entered || !o.Here) return;
            o.Entered = true;
            foreach (var s in subscriptions) s.Tell(o);
            o.Session.Timeline?.Enter(o);
        }

        private void Declare(long alias, DoId id, BoundClass? bound)
        {
            if (bound != null) Name(alias, id, bound).Declared = true;
        }

        private DistributedObject Name(long alias, DoId id, BoundClass bound)
        {
            if (!Objects.TryGetValue(id, out var o)) o = Objects[id] = make(bound, id);
            else if (ByAlias(o.Ref) == o) aliases.Remove(o.Ref);
            return aliases[o.Ref = alias] = o;
        }

        /// <summary>The session has another agent, which has its own aliases.</summary>
        private void Rename(ref Reader r)
        {
            DropSmallBases();
            var old = new Dictionary<long, DistributedObject>(aliases);
            foreach (long alias in old.Keys.Where(alias => alias < FirstUberDog)) aliases.Remove(alias);
            for (int n = r.Array(); n > 0; n -= 2)
            {
                var (from, to) = (r.Int(), r.Int());
                if (old.TryGetValue(from, out var o)) aliases[o.Ref = to] = o;
            }
        }

        private void Leave(DistributedObject o, bool deleted)
        {
            if (!o.Here) return; // a handler has closed the client while all objects were leaving
            if (ByAlias(o.Ref) == o) aliases.Remove(o.Ref);
            Objects.Remove(o.Id);
            o.Leave(deleted);
        }

        /// <summary>Forgets the values that only the owner sees.</summary>
        private static void Disown(DistributedObject o)
        {
            foreach (var f in o.Fields.OfType<StateField>().Where(f => f.Served?.Hidden == "others" && !f.Spec.Has("party"))) f.Forget();
        }

        private sealed class Subscription : IDisposable
        {
            private readonly View view;
            private Action<DistributedObject>? handler;

            public Subscription(View view, Action<DistributedObject> handler) => (this.view, this.handler) = (view, handler);

            public void Tell(DistributedObject o)
            {
                if (o.Here) view.loop.Tell(handler, o);
            }

            public void Dispose()
            {
                handler = null;
                view.subscriptions = view.subscriptions.Where(s => s != this).ToArray();
            }
        }
    }
}
