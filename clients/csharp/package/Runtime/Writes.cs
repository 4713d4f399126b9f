#nullable enable
using System;
using System.Linq;
using System.Threading.Tasks;

namespace Otpd
{
    /// <summary>Sets, events and moves: what the client changes of objects.</summary>
    internal sealed class Writes
    {
        private readonly Line line;
        private readonly Loop loop;
        private readonly Requests requests;
        private readonly Gate gate;
        private readonly Grids grids;
        private readonly Latest latest;

        public Writes(Line line, Loop loop, Requests requests, Gate gate, Grids grids, Latest latest) =>
            (this.line, this.loop, this.requests, this.gate, this.grids, this.latest) = (line, loop, requests, gate, grids, latest);

        /// <summary>Sets one field. A latest value that stays in its cell allocates nothing.</summary>
        public Task Set(StateField f, ReadOnlySpan<byte> value)
        {
            if (f.Spec.Latest && f.Object.Ref >= 0)
            {
                var ready = f.Outgoing(value);
                if (grids.Step(f, ready) == null)
                {
                    latest.Set(f, ready);
                    return Task.CompletedTask;
                }
            }
            return Put(f.Object, new[] { new Assignment(f, value.ToArray()) }, null);
        }

        /// <summary>Sends values, events included, and a move if there is one.</summary>
        public Task Put(DistributedObject o, Assignment[] values, Location? to)
        {
            o.MustBeHere();
            if (values.Any(v => v.Field?.Object != o)) throw new ArgumentException($"A value is not for a field of the {o}.");
            if (values.Select(v => v.Field).Distinct().Count() < values.Length) throw new ArgumentException($"A field of the {o} is given twice.");
            values = values.OrderBy(v => v.Field.Spec.Number).ToArray();
            var result = new TaskCompletionSource<bool>();
            if (o.Ref >= 0) Send(o, values, to, Done);
            else gate.Pass(() => Send(o, values, to, Done), Done, Calls.DefaultTimeout); // other objects have left with the old session
            return gate.Track(result.Task);

            void Done(Exception? error)
            {
                if (error != null && requests.Over == null) Report(values.Length == 0 ? $"Moving the {o}" : $"{(values.Any(v => v.Field is StateField) ? "Setting" : "Sending")} {string.Join(", ", values.Select(v => v.Field))}", error);
                loop.Complete(result, true, error);
            }
        }

        /// <summary>Games do not await most writes, so a failure is reported as well.</summary>
        public void Report(string what, Exception error) =>
            loop.Report(error is ServerException e ? new ServerException($"{what} failed: {e.Message}", e.Code, e.Reason) : error);

        private void Send(DistributedObject o, Assignment[] given, Location? to, Action<Exception?> done)
        {
            var values = Array.ConvertAll(given, v => new Assignment(v.Field, v.Field.Outgoing(v.Value).ToArray()));
            foreach (var v in values) to ??= grids.Step(v.Field, v.Value);
            if (to?.Parent.IsNone == true || to?.Parent == o.Id) throw new ArgumentException($"The parent of the {o} must be another object.");
            if (to != null && !o.Owned) throw new ServerException($"This client may not move the {o}, because it does not own it.", Codes.Denied);
            // The location takes up to 24 bytes, and the number of each further field 3.
            int size = values.Sum(v => 3 + v.Value.Length) + (to == null ? -3 : 21);
            if (size > Field.FrameRoom) throw new ArgumentException($"The values for the {o} take {size} bytes, and the limit is {Field.FrameRoom}.");
            if (to == null && values.All(v => v.Field.Spec.Latest))
            {
                foreach (var v in values) latest.Set((StateField)v.Field, v.Value);
                done(null);
                return;
            }
            uint context = requests.Ask((error, rest) =>
            {
                Settle(o, values, to, error == null, new Reader(rest));
                done(error);
            });
            latest.Flush();
            foreach (var v in values) (v.Field as StateField)?.Hold(v.Value);
            var w = line.Begin(to == null ? Frame.Set : Frame.Move, to == null ? 3 : 4).Int(context).Int(o.Ref);
            if (to is { } place)
            {
                o.HoldLocation(place);
                w.Array(2).Id(place.Parent).Int(place.Zone);
            }
            w.Map(values.Length);
            foreach (var v in values) w.Int(v.Field.Spec.Number).Raw(v.Value);
            line.Send(w);
        }

        /// <summary>An answer has the object's counter of latest values, and a refusal the present values before that. A lost session has neither.</summary>
        private static void Settle(DistributedObject o, Assignment[] values, Location? to, bool accepted, Reader r)
        {
            bool refused = !accepted && !r.Rest.IsEmpty;
            var at = refused ? r.Location() : accepted ? to ?? default : default;
            var present = refused ? r.Value() : default;
            ushort now = r.Rest.IsEmpty ? default : (ushort)r.Int();
            foreach (var v in values)
            {
                if (v.Field is not StateField f) continue;
                // The game may have changed a value that it reviews. That one has arrived before the answer.
                f.Release(accepted && !(f.HeardMeanwhile && f.Spec.Has("review")) ? v.Value : View.ValueOf(f, present), now);
            }
            if (to != null) o.ReleaseLocation(at);
        }
    }
}
