#nullable enable
using System;

namespace Otpd
{
    /// <summary>Joins a track of the timeline to what it shows.</summary>
    internal abstract class Actor
    {
        /// <summary>Null for a projectile that the server has not made yet.</summary>
        public virtual DistributedObject? Object => null;

        public virtual bool Is<TObject>() => Object is TObject;

        /// <summary>Whether this is the projectile for which the server has made an object.</summary>
        public virtual bool Awaits(DistributedObject o, (DoId By, uint Input) origin) => false;
    }

    /// <summary>The player's own projectile, until the server's object takes over its track.</summary>
    internal sealed class Projectile<T> : Actor
    {
        private readonly (DoId By, uint Input) cause;

        public Projectile(DoId by, uint input) => cause = (by, input);

        public override bool Is<TObject>() => typeof(TObject).IsAssignableFrom(typeof(T));

        public override bool Awaits(DistributedObject o, (DoId By, uint Input) origin) => o is T && origin == cause;
    }

    /// <summary>An object with a position.</summary>
    internal abstract class Mover : Actor
    {
        /// <summary>The parent of the newest position.</summary>
        public abstract DoId Parent { get; }

        /// <summary>Takes in the object's position and parent, if they have changed.</summary>
        public abstract void Update();

        /// <summary>Takes in the object's interval, if the server tells those.</summary>
        public abstract void TakeInterval();

        public abstract void Leave();
    }

    /// <summary>An object whose position has the type T.</summary>
    internal sealed class Mover<T> : Mover
    {
        private readonly Timeline timeline;
        private readonly Field<T> position;
        private readonly Motion<T> motion;
        private readonly Track<T> track;
        private Encoded newest;
        private (bool Known, T Value) predicted; // the last prediction whose parent was known

        public Mover(Timeline timeline, Field<T> position, Track? launched)
        {
            (this.timeline, this.position, motion) = (timeline, position, position.Motion);
            track = timeline.Playback.Enter(timeline.Clocks, Object.Location.Parent, Take(), launched as Track<T>);
            track.Actor = this;
            track.Leads = launched != null && Object.Class.Own.Named.ContainsKey("Rewind");
            TakeInterval();
        }

        public override DistributedObject Object => position.Object;

        public override DoId Parent => track.Newest.Parent;

        public override void Update()
        {
            if (position.IsSet && !position.Shown.SequenceEqual(newest.Span))
            {
                // The choice within a volley runs the game's flights, whose exceptions must not end the session.
                if (track.Undecided) Object.Session.Loop.Tell(Add);
                else Add();
            }
            track.Move(timeline.Clocks, Object.Location.Parent);
        }

        public override void TakeInterval() =>
            track.Interval = Object.Session.View.KnowsIntervals ? Object.Interval : null;

        public override void Leave() => timeline.Playback.Leave(timeline.Clocks, track);

        public (DoId Parent, T Value) At(double now)
        {
            if (Object.Owned && position.Predicted != null)
            {
                if (!predicted.Known || (Object.Here && !track.Newest.Orphan)) predicted = (true, position.Predicted());
                return (Parent, predicted.Value);
            }

            if (Object.Owned && position.Spec.Send != null) return (Object.Location.Parent, position.Value);
            return track.At(now, motion.Between);
        }

        private void Add() => timeline.Playback.Add(timeline.Clocks, track, Take(), motion.Apart);

        private Track<T>.Sample Take()
        {
            newest.Set(position.Shown);
            return motion.Decode(position.Incoming(position.Shown));
        }
    }
}
