#nullable enable
using System;
using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Threading;

namespace Otpd.Tests
{
    /// <summary>
    /// Does what makes a runtime use signals, while the driver plays through libotpd: null references, divisions by
    /// zero, child processes, and collections that stop busy threads. If Go's runtime keeps the signal handlers that
    /// it installs, this crashes or hangs .NET, and Mono with Boehm, which is Unity's collector.
    /// </summary>
    internal sealed class Signals : IDisposable
    {
        private const int Nodes = 2000;

        private readonly Thread[] threads;
        private volatile bool over;

        /// <summary>A failure ends the process, as an unhandled exception.</summary>
        public Signals()
        {
            threads = new[] { Repeat(PlayFrame), Repeat(PlayFrame), Repeat(GC.Collect) };

            // So much happens however soon the scenarios are over.
            for (int i = 0; i < 200; i++)
            {
                PlayFrame();
                GC.Collect();
            }
            RunChild();
        }

        public void Dispose()
        {
            RunChild();
            over = true;
            foreach (var thread in threads) thread.Join();
        }

        private static void RunChild()
        {
            using var child = Process.Start("true");
            child.WaitForExit();
            UnitTests.Equal(0, child.ExitCode);
        }

        private static void PlayFrame()
        {
            Node? list = null; // only this stack refers to it, so a collector that misses the stack frees it
            for (int i = 1; i <= Nodes; i++) list = new Node(i, list);

            _ = NativeHandle.StateOf(1);
            MustThrow<NullReferenceException>(null, 1);
            MustThrow<DivideByZeroException>(list, 0);

            int sum = 0;
            for (var node = list; node != null; node = node.Next) sum += node.Value;
            UnitTests.Equal(Nodes * (Nodes + 1) / 2, sum);
        }

        private static void MustThrow<T>(Node? node, int divisor) where T : Exception
        {
            try
            {
                Divide(node!, divisor);
            }
            catch (T)
            {
                return;
            }
            throw new InvalidOperationException($"There was no {typeof(T).Name}.");
        }

        [MethodImpl(MethodImplOptions.NoInlining)]
        private static int Divide(Node node, int divisor) => node.Value / divisor;

        private Thread Repeat(Action work)
        {
            var thread = new Thread(() =>
            {
                while (!over)
                {
                    work();
                    Thread.Sleep(5);
                }
            });
            thread.Start();
            return thread;
        }

        private sealed class Node
        {
            public Node(int value, Node? next) => (Value, Next) = (value, next);

            public int Value { get; }

            public Node? Next { get; }
        }
    }
}
