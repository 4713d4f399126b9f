#nullable enable
using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Threading.Tasks;

namespace Otpd
{
    /// <summary>Time, timers and calls into the game's code. Nothing here runs by itself: all is driven by <see cref="Client.Poll"/>.</summary>
    internal sealed class Loop
    {
        private readonly Action<Exception> report;
        private readonly List<(Func<bool> Ready, Action Run)> watches = new();
        private readonly Queue<(Task Task, Action Complete)> completions = new();

        public Loop(Action<Exception> report)
        {
            this.report = report;
            var watch = Stopwatch.StartNew();
            Time = () => watch.Elapsed.TotalMilliseconds;
        }

        /// <summary>Tests replace it.</summary>
        public Func<double> Time { get; set; }

        /// <summary>A monotonic time in milliseconds, as are all times in the library.</summary>
        public double Now => Time();

        /// <summary>The library is at work, so the game's awaits must not resume yet.</summary>
        public bool Busy { get; set; }

        /// <summary>Runs the action that completes a task.</summary>
        public Action<Task, Action> Completing { get; set; } = (_, complete) => complete();

        /// <summary>Spreads the attempts of many clients over time and addresses. Tests replace it.</summary>
        public Random Random { get; set; } = new(Guid.NewGuid().GetHashCode());

        /// <summary>Runs an action in the first poll in which a condition holds.</summary>
        public void When(Func<bool> ready, Action run) => watches.Add((ready, run));

        public void After(double delay, Action run)
        {
            double due = Now + delay;
            When(() => Now >= due, run);
        }

        /// <summary>Completes a task once the present frame is applied, because that may resume the game's code at once.</summary>
        public void Complete<T>(TaskCompletionSource<T> source, T result, Exception? error)
        {
            completions.Enqueue((source.Task, () =>
            {
                _ = error == null ? source.TrySetResult(result)
                    : error is OperationCanceledException c ? source.TrySetCanceled(c.CancellationToken) : source.TrySetException(error);
                _ = source.Task.Exception; // a write that nobody awaits is no unobserved exception
            }));
            if (!Busy) Resume();
        }

        public void Resume()
        {
            while (completions.TryDequeue(out var next)) Completing(next.Task, next.Complete);
        }

        /// <summary>Runs the actions whose conditions hold.</summary>
        public void Settle()
        {
            Resume();
            for (int i = 0; i < watches.Count; i++)
            {
                var (ready, run) = watches[i];
                if (!ready()) continue;
                watches.RemoveAt(i--);
                run();
                Resume();
            }
        }

        public void Report(Exception error) => report(error);

        // These run the game's handlers. An exception must not leave a frame half applied.

        public void Tell(Handlers<Action> handlers)
        {
            foreach (var handler in handlers.Each) Tell((Action)handler);
        }

        public void Tell<T>(Handlers<Action<T>> handlers, T a)
        {
            foreach (var handler in handlers.Each) Tell((Action<T>)handler, a);
        }

        public void Tell<TA, TB>(Handlers<Action<TA, TB>> handlers, TA a, TB b)
        {
            foreach (var handler in handlers.Each) Tell((Action<TA, TB>)handler, a, b);
        }

        public void Tell(Action? handler) => Tell(static (h, _) => h?.Invoke(), handler, 0);

        public void Tell<T>(Action<T>? handler, T a) => Tell(static (h, a) => h?.Invoke(a), handler, a);

        public void Tell<TA, TB>(Action<TA, TB>? handler, TA a, TB b)
        {
            try
            {
                handler?.Invoke(a, b);
            }
            catch (Exception e)
            {
                Report(e);
            }
        }
    }
}
