#nullable enable
using Game;
using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using System.Threading.Tasks;
using static Otpd.BrowserConnection.Jslib;

namespace Otpd.Tests
{
    /// <summary>Tests the C# side of a WebGL build. TestCSharpJslib in cmd/otpd tests the other side, in a browser.</summary>
    internal static class Program
    {
        private const int Open = 1, Closed = 2;

        private static void Main()
        {
            for (int seed = 0; seed < 200; seed++) SessionRunsAndResumes(seed);
            FailureSaysWhy();
            PinIsRefused();
            ImportsAreThoseOfTheJslib();
            NothingNeedsThreadsOrSockets();
            Console.WriteLine("WebGL passed");
        }

        private static void Equal<T>(T want, T got, [CallerLineNumber] int line = 0)
        {
            if (!Equals(want, got)) throw new InvalidOperationException($"line {line}: got {got}, want {want}");
        }

        private static Frame First(Writer sent) => (Frame)new Reader(sent.Span.Slice(1)).Int();

        private static void SessionRunsAndResumes(int seed)
        {
            Sockets.Clear();
            double now = 0;
            ServerException? closed = null;
            using var client = new GameClient { Login = () => Task.CompletedTask };
            client.Session.Loop.Time = () => now;
            client.Session.Loop.Random = new Random(seed);
            client.Closed += why => closed = why;
            var connected = client.Connect("play.example.com:7198");
            client.Poll();
            Equal(("wss://play.example.com:7198/", 0), (Sockets[0].Url, Sockets[0].Up.Length));
            Sockets[0].State = Open;
            client.Poll();
            Equal(Frame.Hello, First(Sockets[0].Up));
            Sockets[0].Down.Array(6).Int((int)Frame.Welcome).Id(DoId.WellKnown(99)).Bytes(new byte[32]).Int(1).Int(90_000).Int(0)
                .Array(2).Int(9999).Bytes(new byte[100_000]).Array(3).Int((int)Frame.Token).Bytes(new byte[16]).Int(30_000);
            client.Poll();
            Equal(true, connected.IsCompletedSuccessfully);

            // In a browser each attempt counts as accepted, so the next one waits 2 s, and then for its turn. Turns
            // are up to 375 ms apart at first, and up to 3 s after 5 s. The first attempt is given up after 10 s.
            (Sockets[0].State, Sockets[0].Code) = (Closed, 1006);
            foreach (var (until, attempts) in new[] { (2000, 1), (2400, 2), (4000, 2), (4800, 3), (10_000, 4) })
            {
                for (; now < until; now += 16) client.Poll();
                Equal((seed, until, false, attempts), (seed, until, client.Connected, Sockets.Count(s => !s.Freed)));
            }

            var next = Sockets[^1];
            next.State = Open;
            client.Poll();
            Equal((Frame.Return, 1), (First(next.Up), Sockets.Count(s => !s.Freed)));
            next.Down.Array(3).Int((int)Frame.Returned).Bytes(new byte[16]).Int(1);
            client.Poll();
            Equal((true, "websocket"), (client.Connected, client.NetworkCarrier));

            (next.State, next.Code, next.Text) = (Closed, 4000 + Reason.Version, "zu alt für uns");
            client.Poll();
            Equal((Reason.Version, "zu alt für uns", true), (closed!.Reason, closed.Message, Sockets.All(s => s.Freed)));
        }

        private static void FailureSaysWhy()
        {
            using var client = new GameClient();
            var connected = client.Connect("ws://192.168.1.2:7198");
            (Sockets[^1].State, Sockets[^1].Text) = (Closed, "The page is secure.");
            client.Poll();
            Equal("The server at ws://192.168.1.2:7198/ does not answer. The page is secure.", connected.Exception!.InnerException!.Message);
        }

        private static void PinIsRefused()
        {
            using var client = new GameClient { ServerPin = new string('a', 64) };
            try
            {
                client.Connect("play.example.com:7198");
            }
            catch (PlatformNotSupportedException)
            {
                return;
            }
            throw new InvalidOperationException("The pin was ignored.");
        }

        private static void ImportsAreThoseOfTheJslib()
        {
            static IEnumerable<MethodInfo> Imports(Type t) => t.GetMethods().Where(m => m.Name.StartsWith("Otpd", StringComparison.Ordinal));
            static string Sorted<T>(IEnumerable<T> all) => string.Join("; ", all.Select(x => x!.ToString()).OrderBy(x => x, StringComparer.Ordinal));
            Equal(Sorted(Imports(typeof(Jslib))), Sorted(Imports(typeof(BrowserConnection.Jslib))));
            string jslib = File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "Otpd.jslib"));
            Equal(Sorted(Imports(typeof(Jslib)).Select(m => $"{m.Name}: function ({string.Join(", ", m.GetParameters().Select(p => p.Name))})")),
                Sorted(Regex.Matches(jslib, @"Otpd\w+: function \(.*?\)").Select(m => m.Value)));
        }

        /// <summary>Looks at all members of other assemblies that this one uses.</summary>
        private static void NothingNeedsThreadsOrSockets()
        {
            const int MemberRefs = 0x0a000000; // ECMA-335, II.22.25
            var used = new List<string>();
            for (int token = MemberRefs + 1; ; token++)
            {
                try
                {
                    var member = typeof(Client).Module.ResolveMember(token)!;
                    used.Add($"{member.DeclaringType!.Namespace}.{member.DeclaringType.Name}.{member.Name}");
                }
                catch (ArgumentOutOfRangeException)
                {
                    break;
                }
                catch (Exception e) when (e is ArgumentException or BadImageFormatException)
                {
                    // It is in a generic method, and has that one's type parameters.
                }
            }
            Equal(true, used.Contains("System.Diagnostics.Stopwatch.StartNew"));
            var missing = new Regex(@"^System\.(Net|Timers)\.|^System\.Threading\.(Thread|Timer|SpinWait|Semaphore|\w+Event|CancellationTokenSource)"
                + @"|^System\.Threading\.Tasks\.(Parallel|TaskFactory|.*\.(Run|Delay|Wait\w*|ContinueWith|ConfigureAwait)$)");
            Equal("", string.Join(" ", used.Where(name => missing.IsMatch(name))));
        }
    }
}
