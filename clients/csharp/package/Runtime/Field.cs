#nullable enable
using System;
using System.Threading;
using System.Threading.Tasks;

namespace Otpd
{
    /// <summary>A field of an object: a value, an event or a call.</summary>
    public abstract class Field
    {
        /// <summary>The most bytes of values in one frame: the server reads frames of 64 KiB, of which the header takes up to 20.</summary>
        internal const int FrameRoom = 65516;

        private FieldSpec? spec;
        private bool granted;

        private protected Field() { }

        /// <summary>Set when the object is made.</summary>
        internal DistributedObject Object { get; set; } = null!;

        internal FieldSpec Spec => spec ?? throw new InvalidOperationException($"{Object.ClassName} redefines this field. Use the property of that class.");

        /// <summary>The field as the server declares it. Its limits are the ones that count.</summary>
        internal FieldSpec? Served => Object.Class.Served[Spec.Index];

        /// <summary>The server's types are longer than the game's.</summary>
        internal bool Longer => Object.Class.Longer[Spec.Index];

        internal Session Session => Object.Session;

        /// <summary>Says that the game has granted this client the right to set, send or call the field, beyond its keywords.</summary>
        public void Allow() => granted = true;

        /// <summary>Returns <c>Class.Field</c>.</summary>
        public override string ToString() => $"{Object.ClassName}.{Spec.Name}";

        /// <summary>Null: a subclass has another field of this name.</summary>
        internal void Declare(FieldSpec? declaration) => spec = declaration;

        /// <summary>Takes in a value or an event from the server. Live: it was set just now, so handlers run even if it is the same.</summary>
        internal virtual void Hear(ReadOnlySpan<byte> value, bool live) { }

        /// <summary>Runs the game's handler for a call, and passes on the encoded result or the error.</summary>
        internal virtual void Answer(ReadOnlySpan<byte> argument, Action<byte[]?, Exception?> done) => throw new InvalidOperationException($"{this} is not a call.");

        /// <summary>Returns a value in the server's shape. It throws for all that the server would end the session for.</summary>
        internal ReadOnlySpan<byte> Outgoing(ReadOnlySpan<byte> value)
        {
            Object.MustBeHere();
            if (Served == null || Object.Unbound) throw new ServerException($"The server's schema has no {this}.", Served == null ? Codes.NoField : Codes.NoAI);
            if (!granted && Spec.Send != "all" && !(Spec.Send != null && Object.Owned)) throw new ServerException($"This client may not set or send {this}.", Codes.Denied);
            return Checked(Served.Type!, Spec.Type!, value, this is StateField f ? f.Shown : default);
        }

        internal ReadOnlySpan<byte> Checked(TypeSpec served, TypeSpec own, ReadOnlySpan<byte> value, ReadOnlySpan<byte> before = default)
        {
            try
            {
                if (Longer) value = Shapes.Reshape(served, own, value.ToArray(), before.IsEmpty ? null : before.ToArray());
            }
            catch (ArgumentException refusal)
            {
                throw new ArgumentException($"{this}: {refusal.Message}");
            }
            if (served.Check(value) is { } wrong) throw new ArgumentException($"{this}{wrong}.");
            return value.Length <= FrameRoom ? value : throw new ArgumentException($"{this} takes {value.Length} bytes, and the limit is {FrameRoom}.");
        }

        /// <summary>Returns a value of the server in the game's shape.</summary>
        internal ReadOnlySpan<byte> Incoming(ReadOnlySpan<byte> value) => Longer ? Shapes.Reshape(Spec.Type!, Served!.Type!, value.ToArray(), null) : value;

        /// <summary>The result is valid until the next value is encoded.</summary>
        internal ReadOnlySpan<byte> Encode<T>(Codec<T> codec, T value)
        {
            var w = Session.Scratch.Clear();
            try
            {
                codec.Write(w, value);
            }
            catch (ArgumentException e)
            {
                throw new ArgumentException($"{this} cannot hold the value. {e.Message}", e);
            }
            return w.Span;
        }
    }

    /// <summary>A new value for a field, for <see cref="DistributedObject.Set"/> and <see cref="DistributedObject.Move"/>.</summary>
    public readonly struct Assignment
    {
        internal Assignment(Field field, byte[] value) => (Field, Value) = (field, value);

        internal Field Field { get; }

        internal byte[] Value { get; }
    }

    /// <summary>An event: it is delivered, and not stored.</summary>
    public sealed class EventField<T> : Field
    {
        private readonly Codec<T> codec;
        private Handlers<Action<T>> received;

        /// <summary>For generated code.</summary>
        public EventField(Codec<T> codec) => this.codec = codec;

        /// <summary>Somebody else has sent the event.</summary>
        public event Action<T>? Received { add => received.Add(value); remove => received.Remove(value); }

        /// <summary>Sends the event. It throws and fails as <see cref="Field{T}.Set"/> does.</summary>
        public Task Send(T argument) => Object.Set(To(argument));

        /// <summary>Returns the event as a part of a set or a move.</summary>
        public Assignment To(T argument) => new(this, Encode(codec, argument).ToArray());

        internal override void Hear(ReadOnlySpan<byte> value, bool live)
        {
            if (received.Any && Object.Here) Session.Loop.Tell(received, codec.Decode(Incoming(value)));
        }
    }

    /// <summary>A call: it has one answer.</summary>
    public sealed class CallField<TArgument, TResult> : Field
    {
        private readonly Codec<TArgument> argumentCodec;
        private readonly Codec<TResult> resultCodec;

        /// <summary>For generated code.</summary>
        public CallField(Codec<TArgument> argument, Codec<TResult> result) => (argumentCodec, resultCodec) = (argument, result);

        /// <summary>Answers the game's calls to an object that this client owns. The message of an exception goes to the caller.</summary>
        public Func<TArgument, Task<TResult>>? Handler { get; set; }

        /// <summary>Makes the call. It throws as <see cref="Field{T}.Set"/> does. The task fails with a <see cref="ServerException"/>.</summary>
        /// <param name="argument">The argument.</param>
        /// <param name="timeout">How long the game has for its answer. The default is the call's <c>timeout=</c>, which is also the most, or else 10 s.</param>
        /// <param name="cancel">Stops waiting. A call that was sent is carried out all the same.</param>
        public Task<TResult> Call(TArgument argument, TimeSpan? timeout = null, CancellationToken cancel = default) =>
            Session.Calls.Call(this, Encode(argumentCodec, argument).ToArray(), resultCodec, timeout, cancel);

        internal override void Answer(ReadOnlySpan<byte> argument, Action<byte[]?, Exception?> done)
        {
            var task = (Handler ?? throw new InvalidOperationException($"The client has no handler for {this}."))(argumentCodec.Decode(Incoming(argument)));
            Session.Loop.When(() => task.IsCompleted, () =>
            {
                try
                {
                    done(Checked(Served!.Reply!, Spec.Reply!, Encode(resultCodec, task.GetAwaiter().GetResult())).ToArray(), null);
                }
                catch (Exception e)
                {
                    done(null, e);
                }
            });
        }
    }

    /// <summary>Shorthands for events and calls without an argument.</summary>
    public static class FieldExtensions
    {
        /// <inheritdoc cref="EventField{T}.Send"/>
        public static Task Send(this EventField<Empty> field) => field.Send(default);

        /// <summary>Makes a call without an argument.</summary>
        public static Task<T> Call<T>(this CallField<Empty, T> field, TimeSpan? timeout = null, CancellationToken cancel = default) => field.Call(default, timeout, cancel);
    }
}
