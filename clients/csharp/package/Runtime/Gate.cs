#nullable enable
using System;
using System.Collections.Generic;
using System.Threading;
using System.Threading.Tasks;

namespace Otpd
{
    /// <summary>
    /// Keeps the game's requests from overtaking the login of a session. The server would refuse them, or end the session. The login's own
    /// requests are known by its execution context, which flows through the awaits of a Task. UniTask drops it. So a request is also the login's
    /// if it is made while a task of the login completes. If such a login awaits something else, nothing marks its next request, and all pass.
    /// </summary>
    internal sealed class Gate
    {
        /// <summary>How many milliseconds a login has to show that it has its execution context, if it does not resume at once.</summary>
        private const double ResumesWithin = 50;

        private readonly Loop loop;
        private readonly AsyncLocal<Run?> flowing = new(change => change.CurrentValue?.Resumes());
        private readonly List<Action> held = new();
        /// <summary>The login whose task is being completed.</summary>
        private Run? resumed;
        private bool open;

        public Gate(Loop loop) => (this.loop, loop.Completing) = (loop, Complete);

        /// <summary>How many sessions have ended.</summary>
        public int Sessions { get; private set; }

        /// <summary>The session has left the anonymous state.</summary>
        public bool Established { get; set; }

        /// <summary>The login that runs in this session.</summary>
        public Run? Current { get; private set; }

        /// <summary>The login on whose behalf the caller runs, if any.</summary>
        public Run? Caller => flowing.Value == Current || resumed == Current && Established ? Current : null;

        /// <summary>The same, or a login that has established the session and is not waiting for the library.</summary>
        public Run? LikelyCaller => Caller ?? (Established && (open || Current?.Tasks.Count == 0) ? Current : null);

        /// <summary>The login awaits something else, and has lost its execution context.</summary>
        private bool Unmarked => Established && Current is { Flows: false, Tasks: { Count: 0 } };

        /// <summary>Notes a task that the login may await. Until the session is established, anonymous calls count as the login's.</summary>
        public Task<T> Track<T>(Task<T> task, bool anonymous = false)
        {
            if (!task.IsCompleted) (anonymous && !Established ? Current : Caller)?.Tasks.Add(task);
            return task;
        }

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
            Watch(run);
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

        /// <summary>Opens when a request that is held may be the login's, which would wait for itself.</summary>
        private void Watch(Run run) => loop.When(() => run != Current || held.Count > 0 && Unmarked, () =>
        {
            if (run != Current) return;
            loop.After(ResumesWithin, () =>
            {
                if (run == Current && Unmarked) Open();
                else Watch(run);
            });
        });

        private void Complete(Task task, Action complete)
        {
            var outer = resumed;
            resumed = Current?.Tasks.Remove(task) == true ? Current : null;
            if (resumed != null) resumed.Flows = false;
            try
            {
                complete();
            }
            finally
            {
                resumed = outer;
            }
        }

        /// <summary>One run of the game's login.</summary>
        internal sealed class Run
        {
            /// <summary>Why its session has ended, while it still runs.</summary>
            public ServerException? Lost { get; set; }

            /// <summary>Those of its requests that are not done.</summary>
            public HashSet<Task> Tasks { get; } = new();

            /// <summary>Its execution context was restored since the last of its tasks completed.</summary>
            public bool Flows { get; set; }

            public void Resumes() => Flows = true;
        }
    }
}
