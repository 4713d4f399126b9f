#nullable enable
using System;
using System.Collections.Generic;

namespace Otpd
{
    /// <summary>The client's own latest values. Only the newest counts, so without a connection only that is kept.</summary>
    internal sealed class Latest
    {
        private readonly Line line;
        /// <summary>The counter of each object, which goes on when it leaves and comes back.</summary>
        private readonly Dictionary<DoId, ushort> counters = new();
        private readonly List<StateField> waiting = new();

        public Latest(Line line) => this.line = line;

        /// <summary>Whether a serial of 16 bits is newer than another.</summary>
        public static bool Newer(ushort a, ushort b) => (short)(a - b) > 0;

        public void Set(StateField f, ReadOnlySpan<byte> value)
        {
            var sent = f.Sent ??= new Sent();
            if (sent.Pending) f.Store(value);
            else f.Hold(value);
            sent.Value.Set(value);
            if (!sent.Waits) waiting.Add(f);
            sent.Pending = sent.Waits = true;
            if (line.Open) Flush();
        }

        /// <summary>Sends the values that wait for a connection. A set or move must not overtake them.</summary>
        public void Flush()
        {
            foreach (var f in waiting)
            {
                var (sent, o) = (f.Sent!, f.Object);
                sent.Waits = false;
                if (!o.Here) continue;
                counters.TryGetValue(o.Id, out ushort last);
                sent.Serial = counters[o.Id] = (ushort)(last + 1);
                line.Send(line.Begin(Frame.SetLatest, 4).Int(o.Ref).Int(sent.Serial).Int(f.Spec.Number).Raw(sent.Value.Span));
            }
            waiting.Clear();
        }

        /// <summary>Repeats the values of an object that a dead daemon has not acknowledged.</summary>
        public void FailOver(DistributedObject o)
        {
            foreach (var field in o.Fields)
            {
                if (field is not StateField { Sent: { Pending: true, Waits: false } sent } f) continue;
                sent.Waits = true;
                waiting.Add(f);
            }
        }

        /// <summary>The server has all values of an object up to a serial.</summary>
        public static void Done(DistributedObject o, ushort serial, ushort now)
        {
            foreach (var field in o.Fields)
            {
                if (field is not StateField { Sent: { Pending: true, Waits: false } sent } f || Newer(sent.Serial, serial)) continue;
                sent.Pending = false;
                f.Release(sent.Value.Span, now);
            }
        }

        /// <summary>Takes back a value that the server has refused. Returns its field, or null if a newer value follows.</summary>
        public static Field? Refused(DistributedObject o, ushort serial, ref Reader r)
        {
            foreach (var field in o.Fields)
            {
                if (field is not StateField { Sent: { Pending: true, Waits: false } sent } f || sent.Serial != serial) continue;
                sent.Pending = false;
                r.Location();
                f.Release(View.ValueOf(f, r.Value()), (ushort)r.Int());
                return f;
            }
            return null;
        }

        /// <summary>The last value of a field that this client has set.</summary>
        internal sealed class Sent
        {
            public Encoded Value;
            public ushort Serial;
            /// <summary>The server has not answered it.</summary>
            public bool Pending;
            /// <summary>It is not sent yet, and has no serial.</summary>
            public bool Waits;
        }
    }
}
