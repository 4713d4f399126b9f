#nullable enable
using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading.Tasks;

namespace Otpd
{
    /// <summary>A wish to see the objects in some zones. It outlives a session: the next one opens it again.</summary>
    public sealed class Interest
    {
        private readonly Interests all;
        private Handlers<Action<ServerException>> dropped;

        internal Interest(Interests all, int handle) => (this.all, Handle) = (all, handle);

        /// <summary>A new session cannot reopen the interest, so it is closed. The code is Denied if it is no longer allowed.</summary>
        public event Action<ServerException>? Dropped { add => dropped.Add(value); remove => dropped.Remove(value); }

        internal int Handle { get; }

        /// <summary>What the server has agreed to.</summary>
        internal Wish? Wish { get; set; }

        /// <summary>The last session that was asked for it.</summary>
        internal int Session { get; set; } = -1;

        /// <summary>If a login has opened it: which run, and what that asked for.</summary>
        internal (Gate.Run? Run, string? Wish) Origin { get; set; }

        /// <summary>Changes what is seen. What is in both the old and the new zones stays in view.</summary>
        public Task Alter(DoId parent, params uint[] zones) => all.Request(this, Wish.InZones(parent, zones));

        /// <summary>Closes it. Its objects have left when the task completes.</summary>
        public Task Close() => all.Close(this);

        internal void Drop(Loop loop, ServerException why) => loop.Tell(dropped, why);
    }

    /// <summary>What an interest asks for: zones below an object, or without zones what is around it.</summary>
    internal sealed class Wish
    {
        public Wish(DoId id, uint[]? zones, byte outer) => (Id, Zones, Outer) = (id, zones, outer);

        public DoId Id { get; }

        public uint[]? Zones { get; }

        public byte Outer { get; }

        public static Wish InZones(DoId parent, uint[] zones)
        {
            if (parent.IsNone) throw new ArgumentException("The parent must be the id of an object.", nameof(parent));
            if (18 + 5L * zones.Length > Field.FrameRoom) throw new ArgumentException($"{zones.Length} zones do not fit into a frame.", nameof(zones));
            return new Wish(parent, zones.OrderBy(z => z).ToArray(), 0);
        }

        public override string ToString() => Zones == null ? $"{Id}+{Outer}" : $"{Id}/{string.Join(",", Zones)}";
    }

    internal sealed class Interests
    {
        private const int Handles = 32767;
        /// <summary>How often, and after how many milliseconds, an interest is asked for again while the world is being restored.</summary>
        private const int Retries = 120, RetryAfter = 500;

        private readonly Line line;
        private readonly Loop loop;
        private readonly Requests requests;
        private readonly Gate gate;
        private readonly View view;
        private readonly Dictionary<int, Interest> open = new();
        private int handle;

        public Interests(Line line, Loop loop, Requests requests, Gate gate, View view) =>
            (this.line, this.loop, this.requests, this.gate, this.view) = (line, loop, requests, gate, view);

        public Task<Interest> Add(Wish wish)
        {
            var run = gate.LikelyCaller;
            string? text = run == null ? null : wish.ToString();
            // Each run of the login opens the same interests. It gets those of the run before, or else they would pile up.
            var x = open.Values.FirstOrDefault(x => run != null && x.Origin.Wish == text && x.Origin.Run != run) ?? New();
            x.Origin = (run, text);
            return Request(x, wish);
        }

        public Task<Interest> Request(Interest x, Wish wish)
        {
            var result = new TaskCompletionSource<Interest>();
            try
            {
                gate.Pass(() => Ask(x, wish, 0, Done), Done);
            }
            catch (ServerException e)
            {
                Done(e);
            }
            return gate.Track(result.Task);

            void Done(Exception? error)
            {
                if (error != null && x.Wish == null && IsOpen(x)) open.Remove(x.Handle);
                loop.Complete(result, x, error);
            }
        }

        public Task Close(Interest x)
        {
            int session = gate.Sessions;
            if (!IsOpen(x) || !open.Remove(x.Handle) || x.Session != session) return Task.CompletedTask;
            var result = new TaskCompletionSource<bool>();
            Send(requests.Ask((error, _) => loop.Complete(result, true, session == gate.Sessions ? error : null), Send));
            return gate.Track(result.Task);

            void Send(uint context) => line.Send(line.Begin(Frame.RemoveInterest, 2).Int(context).Int(x.Handle));
        }

        /// <summary>Opens again what the session before had open.</summary>
        public void Reopen()
        {
            foreach (var x in open.Values.Where(x => x.Wish != null && x.Session != gate.Sessions).ToList()) Again(x, x.Wish!, gate.Sessions, Retries);
        }

        private bool IsOpen(Interest x) => open.TryGetValue(x.Handle, out var found) && found == x;

        private Interest New()
        {
            if (open.Count >= Handles) throw new InvalidOperationException($"A client cannot have more than {Handles} interests.");
            do handle = handle % Handles + 1;
            while (open.ContainsKey(handle));
            return open[handle] = new Interest(this, handle);
        }

        private void Ask(Interest x, Wish wish, uint mark, Action<ServerException?> done)
        {
            view.Objects.TryGetValue(wish.Id, out var followed); // the same in the next session, if the client owns it there
            var refusal = !IsOpen(x) ? new ServerException("The interest is closed.", Codes.Closed)
                : wish.Zones == null && followed?.Owned != true ? new ServerException($"This client may not follow {wish.Id}, because it does not own it.", Codes.Denied)
                : requests.Over;
            if (refusal != null)
            {
                done(refusal);
                return;
            }
            x.Session = gate.Sessions;
            Send(requests.Ask((error, _) =>
            {
                if (error == null) x.Wish = wish;
                done(error);
            }, Send, mark));

            void Send(uint context)
            {
                var w = line.Begin(wish.Zones == null ? Frame.Follow : Frame.AddInterest, 4).Int(context).Int(x.Handle);
                if (wish.Zones == null) w.Int(followed!.Ref).Int(wish.Outer);
                else w.Id(wish.Id).Array(wish.Zones.Length);
                foreach (uint zone in wish.Zones ?? Array.Empty<uint>()) w.Int(zone);
                line.Send(w);
            }
        }

        /// <summary>Asks for an interest of an earlier session, and drops it if the server does not agree.</summary>
        private void Again(Interest x, Wish wish, int session, int retries)
        {
            bool Wanted() => session == gate.Sessions && x.Wish == wish && IsOpen(x);
            if (!Wanted()) return;
            Ask(x, wish, Requests.Reopening, error =>
            {
                if (error == null || !Wanted()) return;
                if (retries > 0 && error.NotReady) loop.After(RetryAfter, () => Again(x, wish, session, retries - 1));
                else if (open.Remove(x.Handle)) x.Drop(loop, error);
            });
        }
    }
}
