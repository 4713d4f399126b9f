#nullable enable
using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;

namespace Otpd
{
    /// <summary>
    /// A player's session, and its view of the world. <c>otpd schema cs</c> generates the subclass <c>GameClient</c>, which has a property for each
    /// UberDOG. Call <see cref="Poll"/> in each frame: handlers run and tasks complete there. A client and its objects are not thread-safe.
    /// </summary>
    public abstract class Client : IDisposable
    {
        private Handlers<Action<bool>> connectedChanged;
        private Handlers<Action<ServerException>> closed;
        private Handlers<Action<DateTime?, string>> draining;
        private string pin = "";

        /// <summary>For generated code: the schema as JSON, and a function that makes an object of any class.</summary>
        protected Client(string schema, Func<Origin, DistributedObject> make) => Session = new Session(this, new Schema(schema), make);

        /// <summary>Raised with false when the connection is lost and the client looks for another one, and with true when it has one.</summary>
        public event Action<bool>? ConnectedChanged
        {
            add => connectedChanged.Add(value);
            remove => connectedChanged.Remove(value);
        }

        /// <summary>The client has ended for good, and no other session follows.</summary>
        public event Action<ServerException>? Closed { add => closed.Add(value); remove => closed.Remove(value); }

        /// <summary>
        /// The server will shut down at this time, and waits for the player to finish. Null: it keeps running after all. Players can continue at
        /// the address, or if that is empty, at the same one later. Subscribe before <see cref="Connect(string, CancellationToken)"/>.
        /// </summary>
        public event Action<DateTime?, string>? Draining
        {
            add => draining.Add(value);
            remove => draining.Remove(value);
        }

        /// <summary>The version of the game, if the server asks for one.</summary>
        public string Version { get; set; } = "";

        /// <summary>Free text for the server's log, such as platform and build.</summary>
        public string Meta { get; set; } = "";

        /// <summary>
        /// Logs the player in at the start of each session: the first one, and any that replaces one which has ended. Other requests wait until it
        /// is done. Without it the client ends with its first session. It runs again if the network fails it, or if the server is not ready,
        /// for which the first login waits 10 s.
        /// </summary>
        public Func<Task>? Login { get; set; }

        /// <summary>Decides whether <see cref="Login"/> runs again after an exception. Null leaves that to the library.</summary>
        public Func<Exception, bool?>? RetryLogin { get; set; }

        /// <summary>Gets the exceptions of handlers, and the server's refusals of writes. The default prints to standard error.</summary>
        public Action<Exception> OnError { get; set; } = error => Console.Error.WriteLine($"otpd: {error}");

        /// <summary>Opens a WebSocket to a URL, in place of the runtime's, or in a WebGL build the browser's. The client then does not ask the daemon for the other addresses of its cluster.</summary>
        public Func<Uri, IConnection>? Dial { get; set; }

        /// <summary>
        /// The SHA-256 of the only certificate to trust, as in the daemon's file client.pin. Empty: the system's roots
        /// decide. It needs the native library: without that, or with <see cref="Dial"/>, Connect throws.
        /// </summary>
        /// <exception cref="ArgumentException">It is not 64 hex digits.</exception>
        /// <exception cref="InvalidOperationException">Connect was called already.</exception>
        public string ServerPin
        {
            get => pin;
            set
            {
                if (Session.Started) throw new InvalidOperationException("Set ServerPin before you call Connect.");

                string digits = value?.Trim() ?? "";
                if (value != "" && (digits.Length != 64 || !digits.All(Uri.IsHexDigit)))
                {
                    throw new ArgumentException("ServerPin must be the 64 hex digits of the daemon's file client.pin.");
                }
                pin = digits;
            }
        }

        /// <summary>
        /// "quic" or "websocket": what the connection uses, or the last one did. Empty before the first. QUIC needs
        /// the native library libotpd.
        /// </summary>
        public string NetworkCarrier => Session.Line.Carrier;

        /// <summary>The client has a session, on a connection that answers.</summary>
        public bool Connected => Session.Online;

        /// <summary>The account that is logged in, or none.</summary>
        public DoId Account => Session.Account;

        /// <summary>The server's time, in UTC.</summary>
        public DateTime Now => Session.Line.Clock.Time(Session.Loop.Now);

        /// <summary>The ping, measured every five seconds. It includes the wait for the next <see cref="Poll"/>. Null until the first answer has come.</summary>
        public TimeSpan? RoundTrip => Session.Line.Clock.RoundTrip is { } ms ? new TimeSpan((long)(ms * TimeSpan.TicksPerMillisecond)) : null;

        internal Session Session { get; }

        internal bool HearsDraining => draining.Any;

        /// <summary>
        /// Connects, and runs <see cref="Login"/>. The task fails with the login's exception, or with a <see cref="ServerException"/> if no server
        /// answers or takes the client. The client is closed then.
        /// </summary>
        /// <param name="address"><c>wss://play.example.com:7198</c>, <c>https://example.com/game/</c> or <c>host:port</c>. Separate several daemons by commas.</param>
        /// <param name="cancel">Gives up connecting.</param>
        public Task Connect(string address, CancellationToken cancel = default) => Session.Connect(address.Split(',').Select(a => Address.Parse(a.Trim())).ToArray(), cancel);

        /// <summary>Applies what has arrived, runs handlers, completes tasks and keeps the session alive. It never blocks.</summary>
        public void Poll() => Session.Poll();

        /// <summary>
        /// For programs without a game loop, such as bots and tests: polls until a function is done, and then closes the client. Its awaits resume
        /// on the calling thread, as they do in an engine. It throws in a WebGL build, where nothing arrives while a thread waits.
        /// </summary>
        public void Run(Func<Task> game)
        {
#if UNITY_WEBGL && !UNITY_EDITOR
            throw new PlatformNotSupportedException("Run would freeze the page. Call Poll in each frame instead.");
#else
            var (outer, context) = (SynchronizationContext.Current, new PolledContext());
            SynchronizationContext.SetSynchronizationContext(context);
            try
            {
                var task = game();
                for (; !task.IsCompleted; Thread.Sleep(2))
                {
                    Poll();
                    context.Poll();
                }
                task.GetAwaiter().GetResult();
            }
            finally
            {
                Dispose();
                SynchronizationContext.SetSynchronizationContext(outer);
                // The program may exit now, which would lose the last frames.
                SpinWait.SpinUntil(() => Session.Line.Last is not WebSocketConnection { State: ConnectionState.Open }, WebSocketConnection.Lingers);
            }
#endif
        }

        /// <summary>
        /// Calls a handler for each object of a class or its subclasses that enters, and at once for those that are here. Subscribe to the object's
        /// events there. Dispose of the result to remove the handler.
        /// </summary>
        public IDisposable OnEnter<T>(Action<T> handler) where T : class => Session.View.OnEnter(o =>
        {
            if (o is T wanted) handler(wanted);
        });

        /// <summary>Returns a new list of the objects of a class and its subclasses.</summary>
        public List<T> All<T>() where T : class => Session.View.All<T>().ToList();

        /// <summary>Returns the object or UberDOG with an id, or null if it is not here.</summary>
        public DistributedObject? Find(DoId id) => Session.View.Objects.TryGetValue(id, out var o) || Session.View.UberDogs.TryGetValue(id, out o) ? o : null;

        /// <summary>Waits for an object of this client's own, such as its avatar. It fails if the client is closed.</summary>
        public Task<T> Own<T>(CancellationToken cancel = default) where T : DistributedObject
        {
            var result = new TaskCompletionSource<T>();
            T? mine = null;
            bool Ready() => (mine = Session.View.All<T>().FirstOrDefault(o => o.Owned)) != null || cancel.IsCancellationRequested || Session.Requests.Over != null;
            void Done() => Session.Loop.Complete(result, mine!, cancel.IsCancellationRequested ? new OperationCanceledException(cancel) : Session.Requests.Over);
            if (Ready()) Done();
            else Session.Loop.When(Ready, Done);
            return Session.Gate.Track(result.Task);
        }

        /// <summary>Shows what is in some zones. The task completes when all that is there has entered.</summary>
        public Task<Interest> Open(DoId parent, params uint[] zones) => Session.Interests.Add(Wish.InZones(parent, zones));

        /// <summary>Shows what is around an object of this client's own, wherever it goes: on a grid, the cells around it.</summary>
        /// <param name="owned">The object.</param>
        /// <param name="outer">Also shows what is around so many of the parents above: 1 is the street around a tavern.</param>
        public Task<Interest> Follow(DistributedObject owned, byte outer = 0)
        {
            owned.MustBeHere();
            return Session.Interests.Add(new Wish(owned.Id, null, outer));
        }

        /// <summary>Ends the session, and starts no other. All objects leave, and all tasks that wait fail.</summary>
        public void Dispose()
        {
            Session.Close(new ServerException("The client was closed.", 0));
            GC.SuppressFinalize(this);
        }

        internal void TellError(Exception error)
        {
            foreach (var handler in OnError?.GetInvocationList() ?? Array.Empty<Delegate>())
            {
                try
                {
                    ((Action<Exception>)handler)(error);
                }
                catch (Exception e)
                {
                    Console.Error.WriteLine($"otpd: OnError has failed: {e}");
                }
            }
        }

        internal void TellConnected(bool yes) => Session.Loop.Tell(connectedChanged, yes);

        internal void TellClosed(ServerException why) => Session.Loop.Tell(closed, why);

        internal void TellDraining(DateTime? until, string to) => Session.Loop.Tell(draining, until, to);
    }

    /// <summary>Resumes awaits on the thread that polls it.</summary>
    internal sealed class PolledContext : SynchronizationContext
    {
        private readonly ConcurrentQueue<(SendOrPostCallback Run, object? State)> posted = new();

        public override void Post(SendOrPostCallback d, object? state) => posted.Enqueue((d, state));

        public override SynchronizationContext CreateCopy() => this;

        public void Poll()
        {
            for (int n = posted.Count; n > 0 && posted.TryDequeue(out var next); n--) next.Run(next.State);
        }
    }
}
