#nullable enable
using System;
using System.IO;
using System.Net;
using System.Net.Http;
using System.Net.Sockets;
using System.Text;
using System.Threading;
using System.Threading.Tasks;

namespace Otpd
{
    /// <summary>The parts of a client, and the life of its sessions: one starts, the player is logged in, it ends, and another one takes its place.</summary>
    internal sealed class Session : ILineUser
    {
        /// <summary>The pause before a failed login runs again. It grows with each failure, up to ten times as much.</summary>
        private const double LoginAgain = 500;
        /// <summary>How often the network may fail the first login, and how often a later one may miss an object: for about a minute.</summary>
        private const int FirstRetries = 2, UnclearRetries = 20;
        /// <summary>For how long the first login waits for the cluster, from its first failure on. A failover or an update is over by then.</summary>
        private const double FirstPatience = 10_000;
        /// <summary>How long other requests wait for a login that has established the session and then asks the server for nothing.</summary>
        private const double LoginIdle = 3000;
        /// <summary>A server that takes no players is asked again after 50 ms, then after twice as long each time, up to this.</summary>
        private const double LongestWait = 3000;
        /// <summary>The state of a session that is logged in.</summary>
        private const int Established = 2;

        private readonly Client game;
        private readonly Grids grids = new();
        private readonly Latest latest;
        private TaskCompletionSource<bool>? ready;
        private Action? start;
        private double refusedWait = 50;
        /// <summary>When the first login stops waiting for the cluster. Null: no outage has failed it.</summary>
        private double? firstLoginUntil;

        public Session(Client game, Schema schema, Func<Origin, DistributedObject> make)
        {
            this.game = game;
            Loop = new Loop(game.TellError);
            Line = new Line(Loop, this);
            Classes = new Classes(schema);
            Gate = new Gate(Loop);
            latest = new Latest(Line);
            View = new View(Classes, Loop, (bound, id) => make(new Origin(this, bound, id)));
            Writes = new Writes(Line, Loop, Requests, Gate, grids, latest);
            Calls = new Calls(Line, Loop, Requests, Gate, Classes);
            Interests = new Interests(Line, Loop, Requests, Gate, View);
            View.BindUberDogs();
        }

        public Gate Gate { get; }

        public Classes Classes { get; }

        public Loop Loop { get; }

        public Line Line { get; }

        public View View { get; }

        public Writes Writes { get; }

        public Calls Calls { get; }

        public Interests Interests { get; }

        public Requests Requests { get; } = new();

        /// <summary>For a value that is being encoded or patched. None of the game's code runs meanwhile.</summary>
        public Writer Scratch { get; } = new();

        /// <summary>Null until the game asks for it.</summary>
        public Timeline? Timeline { get; set; }

        public DoId Account { get; private set; }

        public bool Online { get; private set; }

        /// <summary>Connect was called.</summary>
        public bool Started => ready != null;

        public Task Connect(Uri[] addresses, CancellationToken cancel)
        {
            if (ready != null || Requests.Over != null) throw new InvalidOperationException("A client connects once. Make a new one.");
            var dial = Carriers.Choose(game);
            var result = ready = new TaskCompletionSource<bool>();
            var search = new Search(Loop, addresses, game.Login != null, game.Dial == null) { Pin = game.ServerPin };
            start = () => Line.Start(search, dial);
            start();
            Loop.When(() => result.Task.IsCompleted || cancel.IsCancellationRequested, () =>
            {
                if (!result.Task.IsCompleted) Refuse(new OperationCanceledException(cancel), new ServerException("Connecting was cancelled.", 0));
            });
            return result.Task;
        }

        public void Poll()
        {
            if (Loop.Busy) throw new InvalidOperationException("Poll was called from a handler, or from two threads at once.");
            Loop.Busy = true;
            try
            {
                Line.Poll();
                if (Line.Open) latest.Flush();
                Loop.Settle();
            }
            finally
            {
                Loop.Busy = false;
            }
        }

        /// <summary>Ends the session for good.</summary>
        public void Close(ServerException why)
        {
            if (Requests.Over != null) return;
            Requests.Over = why;
            bool polling = Loop.Busy;
            Loop.Busy = true;
            Online = false;
            Line.Close();
            if (ready != null) Loop.Complete(ready, false, why);
            Lose(why);
            Gate.Open(); // what has waited fails now
            game.TellClosed(why);
            if (!polling) Loop.Settle(); // the game may never poll again
            Loop.Busy = polling;
        }

        public void Hello()
        {
            if (Classes.Server != Classes.Own) Adopt(Classes.Own); // this server may have another schema than the last one
            Greet(false);
        }

        public void Connected(bool yes)
        {
            if (yes == Online || Requests.Over != null) return;
            Online = yes;
            game.TellConnected(yes);
        }

        /// <summary>The server has ended the session. If the game can log in again, another one takes its place.</summary>
        public void Ended(ServerException why)
        {
            if (!Line.Known && why.Refuses && refusedWait <= LongestWait)
            {
                Line.Restart(true);
                Loop.After(refusedWait, start!);
                refusedWait *= 2;
                return;
            }
            bool tooEarly = Gate.Sessions > 0 && Gate.Current != null && why.Reason is Reasons.BadType or Reasons.Denied;
            if (game.Login == null || !Line.Known || !(why.Passes || tooEarly))
            {
                Close(why);
                return;
            }
            Line.Restart(why.Refuses);
            Lose(why);
            Connected(false);
        }

        public void Fail(ServerException why) => Close(why);

        public void Hear(Frame frame, ref Reader r)
        {
            switch (frame)
            {
                case Frame.Welcome:
                    View.KnowIntervals(false);
                    LogIn(Gate.Sessions, 1);
                    break;
                case Frame.Schema: HearSchema(Encoding.UTF8.GetString(r.Bytes())); break;
                case Frame.State: (Gate.Established, Account) = (r.Int() >= Established, r.Id()); break;
                case Frame.Ground: grids.Hear(ref r); break;
                case Frame.Refused: Refused(ref r); break;
                case Frame.Adopted: FailOver(r.Rest.ToArray()); break;
                case Frame.CaughtUp: Requests.CaughtUp(); break;
                case Frame.Draining:
                    var (until, to) = (r.Int(), r.String());
                    Line.Search.Drains(until == 0 ? "" : to);
                    game.TellDraining(until == 0 ? null : DateTime.UnixEpoch.AddTicks(until / 100), to);
                    break;
                case Frame.Done:
                    uint done = (uint)r.Int();
                    r.Value();
                    Requests.Answer(done, null, r.Rest);
                    break;
                case Frame.LatestDone:
                    if (View.ByAlias(r.Int()) is { } o) Latest.Done(o, (ushort)r.Int(), (ushort)r.Int());
                    break;
                case Frame.Reply or Frame.InterestDone:
                    uint context = (uint)r.Int();
                    if (frame == Frame.InterestDone) r.Value();
                    Requests.Answer(context, Error(ref r), r.Rest);
                    break;
                case Frame.Called:
                    var (call, called, number, _) = (r.Int(), View.ByAlias(r.Int()), r.Int(), r.Int());
                    Calls.Called(call, called?.Find(number), r.Value());
                    break;
                default:
                    if (frame == Frame.Aliases) Line.Send(Line.Begin(Frame.AliasesTaken, 0));
                    View.Hear(frame, ref r);
                    break;
            }
        }

        private static ServerException? Error(ref Reader r)
        {
            var (code, text) = ((int)r.Int(), r.String());
            return code == 0 ? null : new ServerException(text, code);
        }

        /// <summary>Apart from <see cref="Hear"/>, where its closure would be allocated for each frame.</summary>
        private void FailOver(byte[] kept)
        {
            foreach (var o in View.Objects.Values) latest.FailOver(o);
            Requests.FailOver(() => View.FailOver(new Reader(kept)));
        }

        private void Refused(ref Reader r)
        {
            var (context, o, serial, error) = ((uint)r.Int(), View.ByAlias(r.Int()), (ushort)r.Int(), Error(ref r)!);
            if (context != 0) Requests.Answer(context, error, r.Rest);
            else if (o != null && Latest.Refused(o, serial, ref r) is { } f) Writes.Report($"Setting {f}", error);
        }

        /// <summary>Early: the client has compared the schemas, and stays.</summary>
        private void Greet(bool early)
        {
            int reads = Reads.Token | Reads.Successor | Reads.Moving | Reads.JsonSchema | Reads.SchemaChanges | Reads.Patches | Reads.LongerTypes
                | Reads.LatestBatch | Reads.Heirs | Reads.Small | Reads.Maintenance | Reads.Invite | Reads.Timing | Reads.Rest
                | (game.HearsDraining ? Reads.Draining : 0);
            Line.Greet(Line.Begin(Frame.Hello, 6).Text(game.Version, 1000).Bytes(Classes.Own.Hash).Text(game.Meta, 1000).Bool(early).Bool(false).Int(reads));
        }

        private void HearSchema(string text)
        {
            if (!text.StartsWith('{'))
            {
                Close(new ServerException("The server has another schema, and is too old to let this client compare them.", 0, Reasons.Schema));
                return;
            }
            var server = new Schema(text);
            if (Compatibility.Difference(server, Classes.Own) is { } difference)
            {
                Close(new ServerException($"The server's schema is incompatible with the client's: {difference}", 0, Reasons.Schema));
                return;
            }
            Adopt(server);
            if (!Line.Open) Greet(true);
        }

        private void Adopt(Schema server)
        {
            Classes.Adopt(server);
            View.BindUberDogs();
        }

        /// <summary>A session has started: logs the player in, and opens the interests of the session before.</summary>
        private void LogIn(int session, int attempt)
        {
            if (session != Gate.Sessions) return;
            Gate.Login(game.Login, error =>
            {
                if (session != Gate.Sessions) return;
                if (error == null)
                {
                    Interests.Reopen();
                    Gate.Open();
                    Loop.Complete(ready!, true, null);
                }
                else if (Retries(error, session, attempt))
                {
                    Loop.After(LoginAgain * Math.Min(attempt, 10) * (0.5 + Loop.Random.NextDouble() / 2), () => LogIn(session, attempt + 1));
                }
                else Refuse(error, error as ServerException ?? new ServerException($"The login failed: {error.Message}", 0, 0, error));
            });
            WatchLogin(Gate.Current);
        }

        private bool Retries(Exception error, int session, int attempt)
        {
            bool? wanted = null;
            Loop.Tell(() => wanted = game.RetryLogin?.Invoke(error));
            if (error is ServerException { Outage: true }) firstLoginUntil ??= Loop.Now + FirstPatience;
            bool waits = session > 0 || Loop.Now < firstLoginUntil;
            return (waits || attempt <= FirstRetries) && (wanted ?? error switch
            {
                // A missing object may not be restored yet, or be gone for good.
                ServerException e => (waits || Requests.FailedOver) && (e.NotReady || e.Code == Codes.NoObject && attempt <= UnclearRetries),
                // HttpClient reports its timeout as a cancellation.
                _ => error is HttpRequestException or WebException or SocketException or IOException or TimeoutException or TaskCanceledException,
            });
        }

        /// <summary>Lets other requests pass if the login seems to wait for one of them.</summary>
        private void WatchLogin(Gate.Run? run)
        {
            if (run == null || run != Gate.Current) return;
            var (idle, context) = (Gate.Established && Requests.Idle, Requests.Context);
            Loop.After(LoginIdle, () =>
            {
                if (run == Gate.Current && idle && context == Requests.Context) Gate.Open();
                else WatchLogin(run);
            });
        }

        /// <summary>Closes the client. If Connect still waits, it fails with the first error.</summary>
        private void Refuse(Exception error, ServerException why)
        {
            Loop.Complete(ready!, false, error);
            Close(why);
        }

        /// <summary>All that waits for an answer fails, and all objects leave.</summary>
        private void Lose(ServerException why)
        {
            Account = default;
            Gate.Close(why);
            grids.Clear();
            Requests.Lose(why);
            View.Clear();
        }
    }
}
