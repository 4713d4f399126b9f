#nullable enable
using System;
using System.Collections.Generic;
using System.IO;

namespace Otpd
{
    /// <summary>What a session does with its line.</summary>
    internal interface ILineUser
    {
        /// <summary>Says hello on a connection that has no session yet.</summary>
        void Hello();

        /// <summary>A frame came that is not about the line.</summary>
        void Hear(Frame frame, ref Reader r);

        /// <summary>The connection was lost or does not answer; or all is well again.</summary>
        void Connected(bool yes);

        /// <summary>The agent has ended the session, or does not know it any more.</summary>
        void Ended(ServerException why);

        /// <summary>What came cannot be read, or no server answers the first hello.</summary>
        void Fail(ServerException why);
    }

    /// <summary>
    /// A session's line to its agent. It outlives its connections: each side keeps the frames that the other has not acknowledged, and sends
    /// them again on the next connection. So all arrive in order, and none twice.
    /// </summary>
    internal sealed class Line
    {
        private const double Never = double.PositiveInfinity;
        /// <summary>How long a first connection that has opened may stay silent, if there are other addresses.</summary>
        private const double Patience = 3000;
        /// <summary>How long an attempt to connect may take, and how many are open at once.</summary>
        private const double DialTime = 10_000, DialMost = 4;
        /// <summary>The time between two attempts at an address that accepts them, and does not answer.</summary>
        private const double DialBusy = 2000;
        /// <summary>How long the first session may take to begin. It is generous, because the server may be busy.</summary>
        private const double WelcomeWithin = 30_000;
        /// <summary>How long an answer may take before the agent is asked for a sign of life, and then that.</summary>
        private const double DoubtAfter = 500;
        /// <summary>How far that grows: a slow link may deliver nothing until a large TLS record is complete, on each new connection.</summary>
        private const double DoubtAtMost = 2000;
        /// <summary>How much longer than the agent a client believes in its session: their clocks begin at different times.</summary>
        private const double Grace = 5000;
        /// <summary>
        /// The server waits only some seconds for a hello, which leaves in a poll. So if the first session fails to begin after a frame of this
        /// length, as when a scene is loaded, all addresses are tried again, up to so many times.
        /// </summary>
        private const double LongFrame = 1000, Restarts = 3;
        /// <summary>WebSocket close codes from here on are reasons of an eject.</summary>
        public const int FirstReason = 4000;
        /// <summary>In bytes: the largest frame of a server, what one poll takes at most, and what one Receive does.</summary>
        private const int LargestFrame = 16 << 20, PerPoll = 4 << 20, Chunk = 32 << 10;

        private readonly Loop loop;
        private readonly ILineUser user;
        private readonly Visit visit = new();
        private readonly Writer inbox = new(), frame = new();
        /// <summary>The frames that the agent has not acknowledged, sent or not.</summary>
        private readonly Writer kept = new();
        private readonly List<(IConnection Link, Uri Url, double Deadline)> attempts = new();
        /// <summary>The addresses that are left to try for the first session.</summary>
        private Queue<Uri> ways = new();
        private Func<Uri, IConnection> dial = null!; // set by Start
        private IConnection? link;
        private Uri? url;

        private DoId session;
        private byte[]? token;
        private double linger, beatEvery;
        private long keptFrom, received;
        /// <summary>Begun: the agent has the session, or had it when the connection was lost. Again: a session replaces one that has ended.</summary>
        private bool begun, again, over;

        private Doubt doubt;
        /// <summary>Doubles with each silent connection that is replaced, until a pong comes.</summary>
        private double doubtAfter = DoubtAfter;
        /// <summary>There was a long frame since <see cref="Start"/>.</summary>
        private bool stalled;
        private int quickPings, restarts;
        /// <summary>The ping that went with the last heartbeat, in microseconds. Its pong may put off the next one.</summary>
        private long? beatPing;
        private double polledAt, heardAt, beatAt, pingAt, nextWayAt, doubtAt = Never, giveUpAt = Never;
        /// <summary>The game was told of a wrong certificate since the last connection.</summary>
        private bool pinReported;

        public Line(Loop loop, ILineUser user) => (this.loop, this.user, Clock) = (loop, user, new Clock(loop.Now));

        private enum Doubt { None, Expecting, Pinged, Silent }

        public Clock Clock { get; }

        /// <summary>Set by <see cref="Start"/>.</summary>
        public Search Search { get; private set; } = null!;

        /// <summary>The session is on the present connection.</summary>
        public bool Open { get; private set; }

        /// <summary>The carrier of the present connection, or of the last one.</summary>
        public string Carrier { get; private set; } = "";

        /// <summary>Whether there was a session.</summary>
        public bool Known => !session.IsNone;

        /// <summary>For how long the session can be resumed after its connection is lost.</summary>
        public double ResumesWithin => linger + Grace;

        /// <summary>The connection that took the goodbye.</summary>
        public IConnection? Last { get; private set; }

        /// <summary>Makes the first connection.</summary>
        public void Start(Search search, Func<Uri, IConnection> dial)
        {
            if (over) return;
            (Search, this.dial, ways) = (search, dial, new Queue<Uri>(search.Ways()));
            (stalled, polledAt) = (false, loop.Now);
            NextWay("");
        }

        /// <summary>Begins a new session in place of one that has ended. Refused: the daemon takes no players now.</summary>
        public void Restart(bool refused)
        {
            Search.Restart(refused || link == null ? null : url);
            ways.Clear();
            HangUp(true);
            (token, begun, again, giveUpAt) = (null, false, Known, Never);
            kept.Clear();
        }

        /// <summary>Says goodbye, or else the server would keep the session for a while.</summary>
        public void Close()
        {
            Send(Begin(Frame.Disconnect, 0));
            (over, Last) = (true, link);
            visit.End();
            HangUp(true);
            Abandon();
        }

        /// <summary>Begins a frame. The caller writes its members, and passes it to <see cref="Send"/>.</summary>
        public Writer Begin(Frame kind, int members) => frame.Clear().Array(members + 1).Int((int)kind);

        public void Send(Writer whole)
        {
            if (over) return;
            kept.Raw(whole.Span);
            if (!Open) return;
            link!.Send(whole.Span);
            Expect();
        }

        /// <summary>Sends a hello, which comes before all frames that wait.</summary>
        public void Greet(Writer hello)
        {
            keptFrom++;
            link!.Send(hello.Span);
        }

        /// <summary>What has arrived comes before the timers, so that a long frame of the game is not taken for a silent server.</summary>
        public void Poll()
        {
            (stalled, polledAt) = (stalled || loop.Now - polledAt > LongFrame, loop.Now);
            if (link != null) Read(link);
            if (over) return;
            Dial();
            visit.Poll(loop.Now);
            double now = loop.Now;
            if (Open && now >= beatAt) Beat(now);
            if (Open && now >= pingAt)
            {
                if (quickPings >= 0 || beatPing == null) Ping();
                pingAt = now + (quickPings-- > 0 ? 200 : 5000);
                Search.Refresh();
            }
            if (now >= doubtAt)
            {
                doubtAt = ++doubt == Doubt.Pinged ? now + doubtAfter : Never;
                if (doubt == Doubt.Pinged && Open) Ping();
                if (doubt == Doubt.Silent && begun) user.Connected(false);
            }
            if (now < giveUpAt || over) return;
            giveUpAt = Never;
            if (Known) user.Ended(new ServerException("", 0));
            else NextWay("");
        }

        private void Read(IConnection from)
        {
            bool closed = from.State == ConnectionState.Closed;
            int before = inbox.Length, n;
            do
            {
                n = from.Receive(inbox.Room(Chunk));
                inbox.Length -= Chunk - n;
            }
            while (n > 0 && inbox.Length - before < PerPoll);
            if (inbox.Length > before) Heard(from);
            if (closed && n == 0 && link == from) Lost(from.Closure.Code > FirstReason ? from.Closure.Code - FirstReason : 0, from.Closure.Text);
        }

        private void Heard(IConnection from)
        {
            bool back = doubt == Doubt.Silent && Open;
            (heardAt, doubt, doubtAt) = (loop.Now, Doubt.None, Never);
            if (!Known) giveUpAt = heardAt + WelcomeWithin;
            if (back)
            {
                Search.Found(url!);
                user.Connected(true);
            }
            try
            {
                int at = 0;
                for (int size; link == from && (size = Reader.Measure(inbox.Span.Slice(at))) > 0; at += size)
                {
                    received++;
                    Take(new Reader(inbox.Span.Slice(at, size)));
                    loop.Resume();
                }
                if (link == from) inbox.Drop(at);
                if (inbox.Length > LargestFrame) throw new InvalidDataException("A frame is longer than 16 MiB.");
            }
            catch (Exception e)
            {
                user.Fail(new ServerException($"The server sent something that the client cannot read: {e.Message}", 0, 0, e));
            }
        }

        private void Take(Reader r)
        {
            int members = r.Array() - 1;
            var kind = (Frame)r.Int();
            switch (kind)
            {
                case Frame.Welcome:
                    session = r.Id();
                    r.Value();
                    r.Value();
                    beatEvery = r.Int() is > 0 and var silence ? Math.Min(2000, silence / 3.0) : 2000;
                    Carry();
                    if (Open) user.Hear(kind, ref r);
                    break;
                case Frame.Token: (token, linger) = (r.Bytes().ToArray(), r.Int()); break;
                case Frame.Returned:
                    received--; // it is no part of the stream
                    token = r.Bytes().ToArray();
                    Acknowledge(r.Int());
                    user.Hear(kind, ref r);
                    Carry();
                    break;
                case Frame.Adopted: // the daemon has died, and both streams start again
                    (token, keptFrom, received) = (r.Bytes().ToArray(), 0, 0);
                    kept.Clear();
                    user.Hear(kind, ref r);
                    if (link != null) Carry();
                    break;
                case Frame.Heirs:
                    Search.Heirs.Clear();
                    for (int n = r.Array(); n > 0; n--) Search.Heirs.Add(Address.Beside(url!, r.String()));
                    break;
                case Frame.Invite: Accept(r.String(), r.Bytes()); break;
                case Frame.Moving:
                    received--; // nor is this
                    Search.Moved(url!, r.String());
                    HangUp(true);
                    break;
                case Frame.Datagram:
                    received--; // nor this
                    user.Hear(kind, ref r);
                    break;
                case Frame.Eject:
                    int reason = (int)r.Int();
                    if (!StartsOver()) user.Ended(new ServerException(r.String(), 0, reason));
                    break;
                case Frame.Acknowledged: Acknowledge(r.Int()); break;
                case Frame.Probe: (beatAt, beatPing) = (0, null); break; // the heartbeat leaves at the end of this poll
                case Frame.Pong:
                    doubtAfter = DoubtAfter;
                    long t1 = r.Int();
                    Clock.Sample(t1 / 1e3, r.Int() / 1e6, r.Int() / 1e6, loop.Now);
                    if (members > 3 && t1 == beatPing) beatAt = t1 / 1e3 + r.Int();
                    break;
                default: user.Hear(kind, ref r); break;
            }
        }

        private void Acknowledge(long frames)
        {
            var r = new Reader(kept.Span);
            for (; keptFrom < frames; keptFrom++) r.Value();
            kept.Drop(kept.Length - r.Rest.Length);
        }

        /// <summary>The session goes on, on the present connection.</summary>
        private void Carry()
        {
            Open = begun = true;
            (giveUpAt, quickPings, beatAt, pingAt, beatPing) = (Never, 5, 0, 0, null);
            Search.Found(url!);
            if (kept.Length > 0) link!.Send(kept.Span);
            user.Connected(true);
        }

        /// <summary>Shows that the client is alive, and what it has received. Heartbeats are not counted, so they are not kept.</summary>
        private void Beat(double now)
        {
            beatAt = now + beatEvery;
            beatPing = now - heardAt > 1000 ? (long)(now * 1e3) : null;
            Begin(Frame.Heartbeat, 1).Int(received);

            if (beatPing is { } t1)
            {
                // One write has both, so that they share a packet.
                int heartbeat = frame.Length;
                kept.Raw(frame.Array(2).Int((int)Frame.Ping).Int(t1).Span.Slice(heartbeat));
                Expect();
            }
            link!.Send(frame.Span);
        }

        /// <summary>Answers an invitation. Inside the switch, its closure would be allocated for every frame.</summary>
        private void Accept(string to, ReadOnlySpan<byte> ticket)
        {
            byte[] answer = Begin(Frame.Visit, 1).Bytes(ticket).Span.ToArray();
            visit.Begin(() => dial(Address.Beside(url!, to)), answer, loop.Now + DialTime);
        }

        private void Ping() => Send(Begin(Frame.Ping, 1).Int((long)(loop.Now * 1e3)));

        /// <summary>Notes that something was sent which the agent answers.</summary>
        private void Expect()
        {
            if (doubt == Doubt.None) (doubt, doubtAt) = (Doubt.Expecting, loop.Now + doubtAfter);
        }

        private void Dial()
        {
            bool needs = (link == null || doubt == Doubt.Silent) && (token != null || again);
            if (Known && !needs) Abandon();
            if (needs && Search.Due(token != null) is { } to && !IsBusy(to)) Attempt(to);
            if (!Known && ways.Count > 0 && attempts.Count > 0 && attempts.Count < DialMost && loop.Now >= nextWayAt) NextWay("");
            for (int i = attempts.Count - 1; i >= 0; i--)
            {
                var (candidate, address, deadline) = attempts[i];
                var state = candidate.State;
                if (state == ConnectionState.Connecting && loop.Now < deadline) continue;
                attempts.RemoveAt(i);
                url = link == null ? address : url;
                // One that has closed again may have brought an eject.
                if (state == ConnectionState.Open || state == ConnectionState.Closed && candidate.Closure.Code > FirstReason)
                {
                    Use((candidate as Race)?.Winner ?? candidate, address);
                    return;
                }
                string cause = state == ConnectionState.Closed ? candidate.Closure.Text : "";
                candidate.Dispose();
                if (!Known) NextWay(cause);
                else if (!pinReported && cause.Contains(Carriers.WrongPin))
                {
                    pinReported = true; // unlike other failures, it does not pass by itself
                    loop.Report(Unreachable(address, cause));
                    return; // the handler may have closed the client
                }
            }
        }

        private static ServerException Unreachable(Uri? server, string cause) => cause.Contains(Carriers.WrongPin)
            ? new($"The certificate of {server?.Authority} does not match ServerPin.", 0)
            : new($"The server at {server} does not answer. {cause}".TrimEnd(), 0);

        /// <summary>Whether a recent attempt waits for that server, so that another one would only add work.</summary>
        private bool IsBusy(Uri to) => attempts.Exists(a =>
            a.Url == to && loop.Now < a.Deadline - DialTime + DialBusy
            && a.Link.State == ConnectionState.Connecting && a.Link is not IProbing { Accepted: false });

        /// <summary>Dials. If it has to make room, it keeps the oldest attempt to each address if possible, so that a slow handshake can complete.</summary>
        private void Attempt(Uri to)
        {
            if (attempts.Count >= DialMost)
            {
                int old = Math.Max(0, attempts.FindIndex(a => a.Link != attempts.Find(oldest => oldest.Url == a.Url).Link));
                attempts[old].Link.Dispose();
                attempts.RemoveAt(old);
            }

            var next = dial(to);
            if (Known && next is IProbing probing) probing.Probe(to);
            attempts.Add((next, to, loop.Now + DialTime));
        }

        /// <summary>Tries the next address for the first session, after one has failed for a cause, or beside those that are slow.</summary>
        private void NextWay(string cause)
        {
            HangUp(true);
            giveUpAt = Never;
            nextWayAt = loop.Now + Search.DialEvery;
            if (ways.TryDequeue(out var way)) Attempt(way);
            else if (attempts.Count == 0 && !StartsOver()) user.Fail(Unreachable(url, cause));
        }

        /// <summary>Tries again if a long frame may be why the first session has not begun.</summary>
        private bool StartsOver()
        {
            if (Known || !stalled || restarts++ >= Restarts) return false;
            Start(Search, dial);
            return true;
        }

        private void Abandon()
        {
            foreach (var attempt in attempts) attempt.Link.Dispose();
            attempts.Clear();
        }

        /// <summary>Moves to another connection, and asks for the session there.</summary>
        private void Use(IConnection next, Uri address)
        {
            if (doubt == Doubt.Silent) doubtAfter = Math.Min(2 * doubtAfter, DoubtAtMost);
            HangUp(true);
            if (!Known) attempts.ForEach(other => ways.Enqueue(other.Url)); // in case this one stays silent
            Abandon();
            (link, url, Carrier) = (next, address, Carriers.NameOf(next));
            pinReported = false;
            if (!Known) giveUpAt = loop.Now + (ways.Count > 0 ? Patience : WelcomeWithin);
            if (token != null) link.Send(Begin(Frame.Return, 3).Id(session).Bytes(token).Int(received).Span);
            else
            {
                keptFrom = received = 0;
                user.Hello();
            }
            Expect();
        }

        private void Lost(int reason, string text)
        {
            // Without a token, a session that has begun cannot be resumed.
            bool ends = reason != 0 || Known && token == null && (begun || !again);
            HangUp(ends); // the game hears of an ended session when its requests are held back
            if (over || ends && StartsOver()) return;
            if (ends) user.Ended(new ServerException(reason != 0 ? text : "", 0, reason));
            else if (!Known) NextWay(text);
        }

        /// <summary>Closes the connection. The session goes on. If it has the next connection already, the game need not hear of it.</summary>
        private void HangUp(bool quietly)
        {
            link?.Dispose();
            (link, doubt, doubtAt) = (null, Doubt.None, Never);
            inbox.Clear();
            if (Open) (Open, giveUpAt) = (false, loop.Now + ResumesWithin);
            if (!quietly && begun) user.Connected(false); // also if this one was to take the place of another
        }
    }
}
