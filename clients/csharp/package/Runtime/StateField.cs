#nullable enable
using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading.Tasks;

namespace Otpd
{
    /// <summary>
    /// A field that has a value. That is kept as it travels, in memory that is reused, and decoded when the game reads it.
    /// The client's own writes show at once, and are taken back if the server refuses them.
    /// </summary>
    public abstract class StateField : Field
    {
        /// <summary>The server patches no shorter value.</summary>
        private const int LeastBase = 64;

        /// <summary>By how many serials a latest value may be late: a quarter of all.</summary>
        private const int MostLate = 1 << 14;

        private Encoded shown; // empty: the default
        private Encoded truth; // while writes are pending: the value without them
        private Encoded patchBase;
        private int pending;

        private protected StateField() { }

        internal ReadOnlySpan<byte> Shown => shown.Span.IsEmpty ? Zero : shown.Span;

        internal bool IsSet => !shown.Span.IsEmpty;

        internal ReadOnlySpan<byte> Zero => (Longer ? Served! : Spec).Zero;

        /// <summary>It changes whenever <see cref="Shown"/> may have. It is never 0.</summary>
        internal long Version { get; private set; } = 1;

        /// <summary>The serial of the newest latest value that was heard.</summary>
        internal ushort Serial { get; set; }

        /// <summary>That value came in a datagram.</summary>
        internal bool ByDatagram { get; set; }

        /// <summary>The server has sent a value while a write was pending, since its last answer.</summary>
        internal bool HeardMeanwhile { get; private set; }

        /// <summary>The last latest value that this client has set, if it ever has.</summary>
        internal Latest.Sent? Sent { get; set; }

        /// <summary>Whether a datagram has brought a newer value than that of a snapshot with this serial.</summary>
        internal bool HasOvertaken(ushort serial) => ByDatagram && Object.Entered && Latest.Newer(Serial, serial);

        /// <summary>Whether a latest value with this serial is newer than all before. It counts as heard then.</summary>
        internal bool Fresh(ushort serial)
        {
            if (!Latest.Newer(serial, Serial)) return false;
            if (serial >> 8 != Serial >> 8) MoveSerialsAlong(serial); // once in 256 values is often enough
            Serial = serial;
            return true;
        }

        /// <summary>The serials of fields that stand still follow the counter. Half a round behind, they would count as newer.</summary>
        private void MoveSerialsAlong(ushort newest)
        {
            ushort oldest = (ushort)(newest - MostLate);
            foreach (var field in Object.Fields)
            {
                if (field is StateField f && Latest.Newer(oldest, f.Serial)) f.Serial = oldest;
            }
        }

        /// <summary>Takes a map or list from the stream, where a patch may stand for it. Returns it whole, and keeps it for the next patch.</summary>
        internal ReadOnlySpan<byte> Whole(ReadOnlySpan<byte> value)
        {
            if (value[0] is < 0xc4 or > 0xc6)
            {
                patchBase.Set(value.Length < LeastBase ? default : value);
                return value;
            }
            Entries.Patch(Session.Scratch.Clear(), Spec.Type!.Is == "map", patchBase.Span, new Reader(value).Bytes());
            patchBase.Set(Session.Scratch.Span);
            return patchBase.Span;
        }

        internal override void Hear(ReadOnlySpan<byte> value, bool live)
        {
            HeardMeanwhile = pending > 0;
            if (pending > 0) truth.Set(value);
            else Show(value, live);
        }

        /// <summary>Shows a value that is on its way. What others set meanwhile is kept until it is settled.</summary>
        internal void Hold(ReadOnlySpan<byte> value)
        {
            if (pending++ == 0) truth.Set(Shown);
            Store(value);
        }

        /// <summary>Settles a write. The value is what the server has after it, or empty if that is not known; now is its serial.</summary>
        internal void Release(ReadOnlySpan<byte> value, ushort now)
        {
            if (pending == 0) return;
            if (!value.IsEmpty && (!Spec.Latest || now == 0 || Fresh(now))) truth.Set(value);
            HeardMeanwhile = false;
            if (--pending == 0) Show(truth.Span, false);
        }

        /// <summary>Goes back to the default. Nobody has set that, so no handler runs.</summary>
        internal void Forget()
        {
            (pending, ByDatagram) = (0, false);
            Store(default);
        }

        internal void Store(ReadOnlySpan<byte> value)
        {
            shown.Set(value);
            Version++;
            if (Spec.Position) Session.Timeline?.Hear(this);
        }

        /// <summary>Starts the track of this position. Only the subclass knows its type.</summary>
        internal abstract Mover NewMover(Timeline timeline, Track? launched);

        /// <summary>Stores a value, and runs the handlers.</summary>
        private protected abstract void Change(ReadOnlySpan<byte> value);

        private void Show(ReadOnlySpan<byte> value, bool live)
        {
            if (!Object.Entered) Store(value);
            else if (live || !value.SequenceEqual(Shown)) Change(value);
        }
    }

    /// <summary>A field with a value of the type T.</summary>
    public class Field<T> : StateField
    {
        private T value = default!;
        private long decoded; // the Version of value
        private Handlers<Action<T, T>> changed;

        /// <summary>For generated code.</summary>
        public Field(Codec<T> codec) => Codec = codec;

        /// <summary>
        /// The value was set by somebody else, or this client's write was undone. The arguments are the new value and the old one. It is not
        /// raised for the value with which the object enters.
        /// </summary>
        public event Action<T, T>? Changed { add => changed.Add(value); remove => changed.Remove(value); }

        /// <summary>The present value, or the default if the client may not see it. Do not modify a list, map or byte array in it.</summary>
        public T Value
        {
            get
            {
                if (decoded != Version) (value, decoded) = (Codec.Decode(Incoming(Shown)), Version);
                return value;
            }
        }

        internal Codec<T> Codec { get; }

        internal Motion<T> Motion => (Motion<T>)(Spec.Motion ??= new Motion<T>(this));

        /// <summary>Returns what the field's predictor shows. Null without one.</summary>
        internal Func<T>? Predicted { get; set; }

        /// <summary>
        /// Sets the value. It shows at once. If the server refuses it, the old one is back and the task fails; that is also reported to
        /// <see cref="Client.OnError"/>, so you need not await it. The task of a <c>latest</c> field is complete at once. An object whose
        /// position has left its cell of a grid moves to the next one.
        /// </summary>
        /// <exception cref="ArgumentException">The value is beyond its limits, or the position outside of the grid.</exception>
        /// <exception cref="ServerException">This client may not set the field, or the server does not have it.</exception>
        /// <exception cref="InvalidOperationException">The object has left.</exception>
        public Task Set(T value) => Session.Writes.Set(this, Encode(Codec, value));

        /// <summary>Returns a value as a part of a set of several fields, or of a move.</summary>
        public Assignment To(T value) => new(this, Encode(Codec, value).ToArray());

        internal override Mover NewMover(Timeline timeline, Track? launched) => new Mover<T>(timeline, this, launched);

        private protected override void Change(ReadOnlySpan<byte> value)
        {
            var handlers = changed;
            T old = handlers.Any ? Value : default!;
            byte[]? before = HearsEntries ? Incoming(Shown).ToArray() : null;
            Store(value);
            T now = handlers.Any ? Value : default!;
            if (before != null) TellEntries(before, Incoming(Shown).ToArray());
            if (Object.Here) Session.Loop.Tell(handlers, now, old);
        }

        private protected virtual bool HearsEntries => false;

        private protected virtual void TellEntries(byte[] old, byte[] now) { }
    }

    /// <summary>A field with a list or an array.</summary>
    public sealed class ListField<T> : Field<IReadOnlyList<T>>
    {
        private readonly Codec<T> element;
        private Handlers<Action<EntryChange<int, T>>> entryChanged;

        /// <summary>For generated code.</summary>
        public ListField(Codec<T> element, int? length = null) : base(Otpd.Codec.List(element, length)) => this.element = element;

        /// <summary>Raised before <see cref="Field{T}.Changed"/>, for each element that was added, changed or removed.</summary>
        public event Action<EntryChange<int, T>>? EntryChanged
        {
            add => entryChanged.Add(value);
            remove => entryChanged.Remove(value);
        }

        private protected override bool HearsEntries => entryChanged.Any;

        private protected override void TellEntries(byte[] old, byte[] now)
        {
            List<byte[]> a = Entries.OfList(old), b = Entries.OfList(now);
            foreach (var (i, j, x, y) in Entries.Splices(a, b, Spec.Type!.Kind == "array"))
            {
                for (int k = 0; k < Math.Max(x, y) && Object.Here; k++)
                {
                    byte[]? from = k < x ? a[i + k] : null, to = k < y ? b[j + k] : null;
                    if (!Entries.Same(from, to)) Session.Loop.Tell(entryChanged, new EntryChange<int, T>(j + Math.Min(k, y), element, from, to));
                }
            }
        }
    }

    /// <summary>A field with a map.</summary>
    public sealed class MapField<T> : Field<IReadOnlyDictionary<string, T>>
    {
        private readonly Codec<T> element;
        private Handlers<Action<EntryChange<string, T>>> entryChanged;

        /// <summary>For generated code.</summary>
        public MapField(Codec<T> element) : base(Otpd.Codec.Map(element)) => this.element = element;

        /// <summary>Raised before <see cref="Field{T}.Changed"/>, for each entry that was added, changed or removed.</summary>
        public event Action<EntryChange<string, T>>? EntryChanged
        {
            add => entryChanged.Add(value);
            remove => entryChanged.Remove(value);
        }

        private protected override bool HearsEntries => entryChanged.Any;

        private protected override void TellEntries(byte[] old, byte[] now)
        {
            SortedDictionary<string, byte[]> a = Entries.OfMap(old), b = Entries.OfMap(now);
            foreach (string key in a.Keys.Union(b.Keys).OrderBy(key => key, a.Comparer))
            {
                byte[]? from = a.GetValueOrDefault(key), to = b.GetValueOrDefault(key);
                if (Object.Here && !Entries.Same(from, to)) Session.Loop.Tell(entryChanged, new EntryChange<string, T>(key, element, from, to));
            }
        }
    }

    /// <summary>The field with the owner's inputs.</summary>
    public sealed class InputField<T> : Field<InputWindow<T>>
    {
        private readonly Codec<T> element;

        /// <summary>For generated code.</summary>
        public InputField(Codec<T> input) : base(Otpd.Codec.Inputs(input)) => element = input;

        /// <summary>Returns a predictor. Make one for an object, and a new one for the new object after a new session.</summary>
        /// <param name="predicted">The object's <c>predicted</c> field.</param>
        /// <param name="step">Returns the value after one input, as the server computes it. It runs several times for each input, so it must have no other effect.</param>
        public Predictor<TValue, T> Predict<TValue>(Field<TValue> predicted, Func<TValue, T, TValue> step) => new(this, predicted, step);

        /// <summary>Sets the member Seen of an input, if it has one that the game has left at its default.</summary>
        internal T WithSeen(T input, DateTime now)
        {
            var type = Spec.Type!.Parts[1].Parts[0];
            int seen = type.IndexOf("Seen", "time");
            if (seen < 0) return input;

            var r = new Reader(Encode(element, input).ToArray());
            var w = Session.Scratch.Clear().Array(r.Array());
            for (int i = 0; i < seen; i++) w.Raw(r.Value());
            if (r.Int() != 0) return input;

            Otpd.Codec.Time.Write(w, now);
            return element.Decode(w.Raw(r.Rest).Span);
        }
    }
}
