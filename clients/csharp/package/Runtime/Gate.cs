#nullable enable
using System;
using System.Collections.Generic;
using System.Threading;
using System.Threading.Tasks;

namespace Otpd
{
    /// <summary>
    /// Keeps the game's requests from overtaking the login of a session. The server would refuse them, or end the session. The login's own
    /// requests are known by its execution context, which flows through its awaits.
    /// </summary>
    internal sealed class Gate
    {
        private readonly Loop loop;
        private readonly AsyncLocal<Run?> flowing = new();
        private readonly List<Action> held = new();
        private bool open;

        public Gate(Loop loop) => this.loop = loop;

        /// <summary>How many sessions have ended.</summary>
        public int Sessions { get; private set; }

        /// <summary>The session has left the anonymous state.</summary>
        public bool Established { get; set; }

        /// <summary>The login that runs in this session.</summary>
        public Run? Current { get; private set; }

        /// <summary>The login on whose behalf the caller runs, if any.</summary>
        public Run? Caller => flowing.Value == Current ? Current : null;

        /// <summary>The session has ended. Requests wait from now on.</summary>
        public void Close(ServerException why)
        {
            if (Current != null) Current.Lost = why;
            (Current, Established, open) = (null, false, false);
            Sessions++;
        }

        /// <summary>Sends what has waited, in order.</summary>
        public void Open()
        {
            open = true;
            foreach (var go in held.ToArray()) go();
        }

        /// <summary>Runs the game's login, and passes on its exception or null.</summary>
        public void Login(Func<Task>? login, Action<Exception?> done)
        {
            var run = flowing.Value = Current = new Run();
            var task = Start();
            flowing.Value = null;
            loop.When(() => task.IsCompleted, () =>
            {
                run.Lost = null; // what it has started, and left running, is the game's now
                if (Current == run) Current = null;
                done(task.IsCanceled ? new TaskCanceledException(task) : task.Exception?.InnerException);
            });

            Task Start()
            {
                try
                {
                    return login?.Invoke() ?? Task.CompletedTask;
                }
                catch (Exception e)
                {
                    return Task.FromException(e);
                }
            }
        }

        /// <summary>
        /// Calls send now, or when the login is done, unless that takes more than so many milliseconds. If the request has waited, its exception
        /// goes to fail. An anonymous call also passes during a login whose awaits lose the execution context.
        /// </summary>
        public void Pass(Action send, Action<Exception> fail, double timeout = double.PositiveInfinity, bool anonymous = false, CancellationToken cancel = default)
        {
            // The login of a session that has ended must not log in once more behind that of the next one.
            if (flowing.Value?.Lost is { } lost) throw lost;
            if (open || Caller != null || anonymous && Current != null && !Established)
            {
                send();
                return;
            }
            Action? go = null;
            held.Add(go = () =>
            {
                if (!held.Remove(go!)) return;
                try
                {
                    send();
                }
                catch (Exception e)
                {
                    fail(e);
                }
                go = null;
            });
            double deadline = loop.Now + timeout;
            loop.When(() => go == null || cancel.IsCancellationRequested || loop.Now > deadline, () =>
            {
                if (go == null || !held.Remove(go)) return;
                fail(cancel.IsCancellationRequested ? new OperationCanceledException(cancel)
                    : new ServerException("The request was not sent, because the player is not logged in yet.", Codes.Timeout));
            });
        }

        /// <summary>One run of the game's login.</summary>
        internal sealed class Run
        {
            /// <summary>Why its session has ended, while it still runs.</summary>
            public ServerException? Lost { get; set; }
        }
    }
}
