#nullable enable
using Game;
using System;
using System.Collections.Generic;
using System.Threading.Tasks;
using static Otpd.Tests.UnitTests;

namespace Otpd.Tests
{
    /// <summary>How the login's requests are told from the game's.</summary>
    internal static class LoginTests
    {
        private static readonly DoId World = DoId.WellKnown(2);

        /// <summary>The login resumes at once or in the next frame, and may await something else before or after it authenticates.</summary>
        public static void WithoutItsContextItIsAsQuick()
        {
            for (int kind = 0; kind < 8; kind++)
            {
                var (posted, before, after) = ((kind & 1) != 0, (kind & 2) != 0, (kind & 4) != 0);
                using var s = new Script();
                var (game, engine, opened) = ((GameClient)s.Client, new Engine(s), new List<Interest>());
                game.Login = () =>
                {
                    var done = new TaskCompletionSource<bool>();
                    engine.After(before, () => engine.Await(game.Gate.Login.Call("ann"), posted, () => engine.After(after, () =>
                    {
                        var open = game.Open(World, 1);
                        engine.Await(open, posted, () =>
                        {
                            opened.Add(open.Result);
                            done.SetResult(true);
                        });
                    })));
                    return done.Task;
                };
                game.Connect("127.0.0.1:1");
                for (int session = 1; session <= 2; session++)
                {
                    game.Poll();
                    s.Say(Frame.Welcome, DoId.WellKnown(99), new byte[32], 1, 90_000, 0);
                    engine.Run(1);
                    game.Open(World, 2);
                    Authenticate(s);
                    if (!posted && !after) Equal((kind, 1), (kind, s.Sent(Frame.AddInterest).Count)); // the game's request still waits
                    engine.Run(10);
                    foreach (byte[] frame in s.Sent(Frame.AddInterest)) s.Say(Frame.InterestDone, Context(frame), 1, 0, "");
                    engine.Run(1);
                    Equal((kind, session, opened.Count > 0 ? opened[0] : null), (kind, opened.Count, opened.Count > 0 ? opened[^1] : null));
                    s.Say(Frame.Eject, Reason.Internal, "");
                    engine.Run(30);
                }
            }
        }

        public static void WithItsContextNothingOvertakesIt()
        {
            using var s = new Script();
            var (game, engine, loaded) = ((GameClient)s.Client, new Engine(s), new TaskCompletionSource<bool>());
            game.Login = async () =>
            {
                await game.Gate.Login.Call("ann");
                await loaded.Task;
            };
            game.Connect("127.0.0.1:1");
            game.Poll();
            s.Say(Frame.Welcome, DoId.WellKnown(99), new byte[32], 1, 90_000, 0);
            Authenticate(s);
            game.Open(World, 2);
            engine.Run(100);
            Equal(0, s.Sent(Frame.AddInterest).Count);
            loaded.SetResult(true);
            engine.Run(1);
            Equal(1, s.Sent(Frame.AddInterest).Count);
        }

        private static long Context(byte[] frame)
        {
            var r = new Reader(frame);
            r.Array();
            r.Int();
            return r.Int();
        }

        private static void Authenticate(Script s)
        {
            s.Say(Frame.State, 2, DoId.WellKnown(7));
            s.Say(Frame.Reply, Context(s.Sent(Frame.Call)[0]), 0, "", true);
        }

        /// <summary>A game loop whose continuations do not carry the execution context, as those of UniTask.</summary>
        private sealed class Engine
        {
            private readonly Script script;
            private readonly Queue<Action> next = new();

            public Engine(Script script) => this.script = script;

            /// <summary>Runs an action in the next frame, or at once.</summary>
            public void After(bool frame, Action action)
            {
                if (frame) next.Enqueue(action);
                else action();
            }

            public void Await(Task task, bool posted, Action action) => task.GetAwaiter().UnsafeOnCompleted(() => After(posted, action));

            public void Run(int frames)
            {
                for (; frames > 0; frames--)
                {
                    script.Now += 16;
                    script.Client.Poll();
                    for (int n = next.Count; n > 0; n--) next.Dequeue()();
                }
            }
        }
    }
}
