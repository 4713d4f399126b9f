#nullable enable
using System;
using System.Collections.Generic;

namespace Otpd
{
    /// <summary>
    /// Shows the world slightly in the past, so that objects move evenly between the positions that arrive. It follows
    /// all objects that have a position, and chooses its delay to fit the link. In each frame, after Poll:
    /// <code>timeline.Advance(); foreach (var d in timeline.Draw(runners)) Place(d.Key, d.Position);</code>
    /// </summary>
    public sealed class Timeline
    {
        private readonly Session session;

        private Timeline(Session session)
        {
            this.session = session;
            foreach (var o in session.View.All<DistributedObject>()) Enter(o);
        }

        /// <summary>
        /// The server time that the frame shows, in UTC. It goes back only if the server's clock does, by over a
        /// second. Before the first <see cref="Advance"/> it is the default.
        /// </summary>
        public DateTime Now => Playback.Started ? DateTime.UnixEpoch + Span(Playback.Now) : default;

        /// <summary>How far the frame is behind the server's clock.</summary>
        public TimeSpan Delay => Span(Playback.Delay);

        internal Playback Playback { get; } = new();

        internal Reading Clocks => session.Line.Clock.Read(session.Loop.Now);

        /// <summary>Returns a client's timeline. The first call starts it, and it lasts through all sessions.</summary>
        public static Timeline Of(Client client) => Of(client.Session);

        /// <summary>Starts a frame: moves <see cref="Now"/> on, and runs the actions that are due.</summary>
        public void Advance() => Playback.Advance(Clocks);

        /// <summary>
        /// Call it in the handler of an entry, a leave, an event or a changed field. It runs the action in the
        /// <see cref="Advance"/> that draws that moment. Actions run in the order in which they were given, and their
        /// exceptions go to <see cref="Client.OnError"/>. If the game stops calling Advance, Poll calls it when more
        /// arrives and an action has waited for two seconds.
        /// </summary>
        public void Later(Action action)
        {
            Playback.Later(Clocks, () => session.Loop.Tell(action));
            CatchUp();
        }

        /// <summary>
        /// Returns the objects of a class, and of its subclasses, that the frame shows. An object that this client
        /// predicts or moves itself is at its present position.
        /// </summary>
        /// <param name="into">A list to clear, fill and return. Without one, each call makes a new list.</param>
        /// <exception cref="ArgumentException">TPosition is not the type of an object's position.</exception>
        public List<Drawn<T, TPosition>> Draw<T, TPosition>(List<Drawn<T, TPosition>>? into = null) where T : class
        {
            into ??= new();
            into.Clear();

            for (int i = 0; i < Playback.Tracks.Count; i++) // a handler of Corrected may launch meanwhile
            {
                var actor = Playback.Tracks[i].Actor;
                if (!actor.Is<T>()) continue;
                if (Playback.Tracks[i] is not Track<TPosition> track)
                {
                    string what = actor.Object?.ToString() ?? "launched projectile";
                    throw new ArgumentException($"The position of the {what} is not of the type {typeof(TPosition)}.");
                }

                double now = Playback.Now;
                var (parent, position) = actor is Mover<TPosition> mover ? mover.At(now) : track.At(now, null);
                into.Add(new(track.Key, track.Undecided ? null : actor.Object as T, parent, position));
            }
            return into;
        }

        internal static Timeline Of(Session session) => session.Timeline ??= new Timeline(session);

        internal void Launch<T, TPosition>(
            DistributedObject by, uint input, Func<TimeSpan, TPosition> path, Func<bool> used)
        {
            var c = Clocks;
            var parent = by.Mover?.Parent ?? by.Location.Parent;
            var flight = new Flight<TPosition>(c, parent, age => path(Span(age)), used, (typeof(T), by.Id, input));
            Playback.Launch(c, flight).Actor = new Projectile<T>(by.Id, input);
        }

        /// <summary>
        /// The timeline learns of an entry after the game's handlers, and of a leave before them. So what those give
        /// to Later surrounds all frames that show the object.
        /// </summary>
        internal void Enter(DistributedObject o)
        {
            if (Array.Find(o.Fields, static f => f?.Spec.Position == true) is StateField position) Hear(position);
        }

        internal void Hear(StateField position)
        {
            var o = position.Object;
            if (o.Mover != null) o.Mover.Update();
            else if (o.Entered && position.IsSet)
            {
                o.Mover = position.NewMover(this, Launched(o));
                CatchUp();
            }
        }

        /// <summary>Returns the track that Launch has started for an object, if any.</summary>
        private Track? Launched(DistributedObject o)
        {
            if (!o.Class.Own.Named.TryGetValue("Origin", out var spec)) return null;
            if (o.Fields[spec.Index] is not StateField field || spec.Type is not { } type) return null;
            int by = type.IndexOf("By", "id");
            if (by < 0 || type.IndexOf("Input", "uint32") < 0) return null;

            var value = field.Incoming(field.Shown);
            var origin = (new Reader(type.Member(value, by)).Id(), (uint)type.Number(value, "Input"));
            return Playback.Tracks.Find(track => track.Actor.Awaits(o, origin));
        }

        /// <summary>Keeps the queue short while the game draws nothing.</summary>
        private void CatchUp()
        {
            if (!Playback.Overdue(Clocks)) return;

            session.Loop.After(0, () =>
            {
                if (Playback.Overdue(Clocks)) Advance();
            });
        }

        // On Mono, TimeSpan.FromMilliseconds rounds to whole milliseconds.
        private static TimeSpan Span(double ms) => new((long)(ms * TimeSpan.TicksPerMillisecond));
    }

    /// <summary>An object as one frame shows it.</summary>
    public readonly struct Drawn<T, TPosition> where T : class
    {
        internal Drawn(int key, T? o, DoId parent, TPosition position) =>
            (Key, Object, Parent, Position) = (key, o, parent, position);

        /// <summary>It stays the same while the object is drawn, and is never used again. Keep sprites by it.</summary>
        public int Key { get; }

#pragma warning disable CA1720 // It has this name in all client libraries.
        /// <summary>
        /// It has the newest fields, and may have left already. It is null for a launched projectile until it is
        /// known which of the server's objects that is.
        /// </summary>
        public T? Object { get; }
#pragma warning restore CA1720

        /// <summary>The object to which the position is relative.</summary>
        public DoId Parent { get; }

        /// <summary>Its floats are interpolated. Its other members are those of the earlier sample.</summary>
        public TPosition Position { get; }
    }
}
