#nullable enable
using System;
using System.Collections.Generic;

namespace Otpd
{
    /// <summary>
    /// Client-side prediction: sends inputs and applies them at once. When the server's value arrives, it applies the later inputs to that again.
    /// The object's own field always has the server's value. In each frame:
    /// <code>for (int n = p.Due(); n > 0; n--) p.Input(stick); Draw(p.Shown);</code>
    /// </summary>
    public sealed class Predictor<TValue, TInput>
    {
        /// <summary>The most time that <see cref="Due"/> makes up for.</summary>
        private const double LongestFrame = 250;
        /// <summary>Over how long the client leaves out the steps that the server says are queued there.</summary>
        private const double QueueTime = 1250;
        /// <summary>
        /// How much longer than a round trip inputs may stay unconfirmed. Beyond that they wait in a server that is too
        /// old to say so, and the client slows down to CatchUpPace until they are gone.
        /// </summary>
        private const double Slack = 200, CatchUpPace = 0.9;
        /// <summary>After how long unconfirmed inputs are sent again without a new one. The last set may have been refused.</summary>
        private const double ResendAfter = 1000;
        /// <summary>It keeps inputs well within the time by which the server lets them be late.</summary>
        private const double LeastSendRate = 5;

        private readonly InputField<TInput> stick;
        private readonly Field<TValue> body;
        private readonly Func<TValue, TInput, TValue> step;
        private readonly Loop loop;
        /// <summary>The inputs up to the number last that the server's value does not include.</summary>
        private readonly List<TInput> unused = new();
        private uint last;
        /// <summary>How many of the unused inputs wait for the rest of their packet. sentAt is then the time of the first.</summary>
        private int unsent;
        /// <summary>The version of the server's value as of the last Reconcile.</summary>
        private long version;
        /// <summary>The prediction before the last input and after it, and the same without the corrections that are being eased.</summary>
        private (TValue From, TValue To) ends, wrong;
        /// <summary>The steps that are due as of dueAt. The fraction is how far Shown is into the last one.</summary>
        private double credit = 1;
        private double dueAt, sentAt, correctedAt = double.NegativeInfinity;
        private Encoded compared;
        private bool warned;
        private Handlers<Action<TValue, TValue>> corrected;

        internal Predictor(InputField<TInput> stick, Field<TValue> body, Func<TValue, TInput, TValue> step)
        {
            if (body.Object != stick.Object || !body.Spec.Predicted) throw new ArgumentException($"{body} is not the predicted field of the {stick.Object}.");
            body.Object.MustBeHere();
            (this.stick, this.body, this.step, loop) = (stick, body, step, body.Session.Loop);
            (last, version, dueAt) = (Used, body.Version, loop.Now);
            ends = wrong = (body.Value, body.Value);
            body.Predicted = () => Shown;
        }

        /// <summary>The server has disagreed. The arguments are the prediction before and after. <c>Input</c> and times are not compared.</summary>
        public event Action<TValue, TValue>? Corrected
        {
            add => corrected.Add(value);
            remove => corrected.Remove(value);
        }

        /// <summary>
        /// The value at a fraction, from 0 to 1, of the way from a to b. Without it <see cref="Shown"/> is
        /// <see cref="Value"/>, unless the field is a position and the client has a <see cref="Timeline"/>.
        /// </summary>
        public Func<TValue, TValue, float, TValue>? Between { get; set; }

        /// <summary>How long <see cref="Shown"/> takes to follow a correction. A teleport takes no time.</summary>
        public TimeSpan Ease { get; set; } = TimeSpan.FromMilliseconds(100);

        /// <summary>
        /// How many packets with inputs are sent per second. With half of the field's rate, two inputs share a packet, which saves the server
        /// CPU time. <see cref="Due"/> sends a packet that does not fill up. No input waits for more than 200 ms. With 0 each is sent at once.
        /// </summary>
        public double SendRate { get; set; }

        /// <summary>The server's value, after all inputs that the server has not used yet.</summary>
        public TValue Value
        {
            get
            {
                Reconcile();
                return ends.To;
            }
        }

        /// <summary>The value to draw. It moves evenly between steps, and follows corrections within <see cref="Ease"/>.</summary>
        public TValue Shown
        {
            get
            {
                double now = Reconcile(), f = credit + StepsUntil(now);
                var (a, b) = Blend(now);
                return f < 1 && Mix != null && !body.Motion.Teleported(ends.From, ends.To) ? Mix(a, b, (float)f) : b;
            }
        }

        private Func<TValue, TValue, float, TValue>? Mix =>
            Between ?? (body.Spec.Position && body.Session.Timeline != null ? body.Motion.Between : null);

        private uint Used => (uint)body.Spec.Type!.Number(body.Incoming(body.Shown), "Input");

        private bool Ours => body.Object.Here && body.Object.Owned;

        private int Room => (int)Math.Ceiling(stick.Spec.Rate) - unused.Count;

        /// <summary>How many new inputs a packet has. For another's object, the set has an error to throw.</summary>
        private int PacketSize =>
            SendRate > 0 && Ours ? Math.Max(1, (int)Math.Min(Math.Ceiling(stick.Spec.Rate / SendRate), stick.Spec.Rate / LeastSendRate)) : 1;

        /// <summary>
        /// Returns how many inputs the rate allows now. Call it in each frame. While nothing is pressed and nothing moves, a game need not use
        /// them. It is 0 while the inputs of a second are unconfirmed, and when the object has left or is not owned.
        /// If the server says that inputs are queued there, fewer are due until the queue is gone.
        /// </summary>
        public int Due()
        {
            double now = Reconcile();
            (credit, dueAt) = (credit >= 1 ? 1 : credit + StepsUntil(now), now);
            if (!Ours) return 0;
            double patience = unsent > 0 ? PacketSize * 1000.0 / stick.Spec.Rate : ResendAfter;
            if (unused.Count > 0 && now - sentAt >= patience) Send(now);
            return Math.Min((int)(credit + 1e-6), Room);
        }

        /// <summary>
        /// Sends an input and applies it. It throws as <see cref="Field{T}.Set"/> does, and an InvalidOperationException if the inputs of a whole
        /// second are unconfirmed. Nothing has changed then.
        /// With a <see cref="Timeline"/>, a member Seen that you leave at its default is set to the time that is drawn.
        /// </summary>
        public void Input(TInput input)
        {
            double now = Reconcile();
            if (Room <= 0) throw new InvalidOperationException("Too many inputs are unconfirmed. Send no more than Due allows.");
            if (body.Session.Timeline is { } timeline) input = stick.WithSeen(input, timeline.Now);
            var alone = stick.Encode(stick.Codec, new InputWindow<TInput>(0, new[] { input }));
            stick.Outgoing(alone);
            input = stick.Codec.Decode(alone).Inputs[0];
            var next = Apply(ends.To, input);
            unused.Add(input);
            last++;
            try
            {
                if (unsent + 1 < PacketSize) Keep(now);
                else Send(now);
            }
            catch (ArgumentException) // all of them together do not fit into a frame
            {
                unused.RemoveAt(unused.Count - 1);
                last--;
                throw;
            }
            ends = (ends.To, next);
            if (Eased(now) < 1) wrong = (wrong.To, Apply(wrong.To, input));
            credit = Math.Max(0, credit - 1);
        }

        /// <summary>
        /// Shows the projectile of the last input at once: the <see cref="Timeline"/> draws it among the objects of the
        /// class T. It becomes the server's object whose field Origin names that input, or disappears if none comes.
        /// For a fan of projectiles, call it once for each.
        /// </summary>
        /// <remarks>
        /// If the object has a field Rewind, the server is taken to test its hits that far in the past, and the
        /// projectile follows its flight to the end. Otherwise it slows down until it is drawn as late as the others.
        /// </remarks>
        /// <param name="flight">Returns its position at an age, below the parent of the predicted object.</param>
        public void Launch<T, TPosition>(Func<TimeSpan, TPosition> flight) where T : DistributedObject
        {
            uint input = last;
            Timeline.Of(body.Session).Launch<T, TPosition>(body.Object, input, flight, () => (int)(Used - input) >= 0);
        }

        /// <summary>The number of steps between the last Due and now.</summary>
        private double StepsUntil(double now) =>
            Math.Min(now - dueAt, LongestFrame) * (stick.Spec.Rate / 1000) * Pace(now);

        /// <summary>The share of the rate at which steps are due. It is below 1 while inputs are queued.</summary>
        private double Pace(double now)
        {
            var (wait, at) = body.Object.InputQueue;
            if (wait > 0 && now - at < QueueTime) return 1 - Math.Min(1, wait / QueueTime);

            double? onTheirWay = (body.Session.Line.Clock.RoundTrip + Slack) * (stick.Spec.Rate / 1000);
            return unused.Count - PacketSize > onTheirWay ? CatchUpPace : 1;
        }

        private void Send(double now)
        {
            stick.Set(new InputWindow<TInput>(last - (uint)unused.Count + 1, unused));
            sentAt = now;
            unsent = 0;
        }

        /// <summary>Lets the last input leave with a later one.</summary>
        private void Keep(double now)
        {
            if (unsent == 0) sentAt = now;
            unsent++;
        }

        /// <summary>Makes one step, rounded as the server rounds it. A result that the field cannot hold is dropped, as it is there.</summary>
        private TValue Apply(TValue value, TInput input)
        {
            var next = step(value, input);
            try
            {
                var bytes = body.Encode(body.Codec, next);
                body.Checked(body.Served!.Type!, body.Spec.Type!, bytes);
                return body.Codec.Decode(bytes);
            }
            catch (ArgumentException e)
            {
                if (!warned) loop.Report(new ArgumentException($"A predicted step was dropped: {e.Message}", e));
                warned = true;
                return value;
            }
        }

        /// <summary>How much of the last correction is shown, from 0 to 1.</summary>
        private float Eased(double now) =>
            Mix != null && Ease > TimeSpan.Zero ? (float)Math.Min(1, (now - correctedAt) / Ease.TotalMilliseconds) : 1;

        /// <summary>The two ends of the last step as they are shown.</summary>
        private (TValue, TValue) Blend(double now) =>
            Eased(now) is < 1 and var f ? (Mix!(wrong.From, ends.From, f), Mix(wrong.To, ends.To, f)) : ends;

        /// <summary>Takes in the server's newest value, and returns the time.</summary>
        private double Reconcile()
        {
            double now = loop.Now;
            if (!Ours && unused.Count > 0) // the server refuses a former owner's inputs
            {
                unused.Clear();
                last = Used;
            }
            else if (version == body.Version) return now;
            version = body.Version;
            int ahead = (int)(last - Used);
            if (ahead < 0) last = Used; // the inputs of an earlier session or owner
            unused.RemoveRange(0, unused.Count - Math.Clamp(ahead, 0, unused.Count));
            unsent = Math.Min(unsent, unused.Count);
            (TValue From, TValue To) again = (body.Value, body.Value);
            foreach (var input in unused) again = (again.To, Apply(again.To, input));
            var before = ends.To;
            if (Same(before, again.To))
            {
                ends.To = again.To;
                return now;
            }
            (wrong, correctedAt, ends) = (Blend(now), now, again);
            if (body.Motion.Teleported(before, again.To)) correctedAt = double.NegativeInfinity;
            loop.Tell(corrected, before, again.To);
            return now;
        }

        private bool Same(TValue a, TValue b)
        {
            var type = body.Spec.Type!;
            compared.Set(body.Encode(body.Codec, a));
            var other = body.Encode(body.Codec, b);
            for (int i = 0; i < type.Parts.Length; i++)
            {
                if (type.Names[i] == "Input" || type.Parts[i].Is == "time") continue;
                if (!type.Member(compared.Span, i).SequenceEqual(type.Member(other, i))) return false;
            }
            return true;
        }
    }
}
