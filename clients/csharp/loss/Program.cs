#nullable enable
using Game;
using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Globalization;
using System.Linq;
using System.Threading;

namespace Otpd.Loss
{
    /// <summary>
    /// Plays examples/arena by both carriers on several paths, all in one frame loop. Each player's newest position of
    /// the ferry is compared with the newest that any has in that frame, so stalls of the server cancel out.
    /// The arguments are the pin, the seconds to measure, and a LABEL=ADDRESS for each path.
    /// </summary>
    internal static class Program
    {
        private const double WarmUpSeconds = 15, LateMilliseconds = 90;

        private static void Main(string[] args)
        {
            double end = WarmUpSeconds + double.Parse(args[1], CultureInfo.InvariantCulture);
            var players = new List<Player>();
            foreach (string[] path in args.Skip(2).Select(arg => arg.Split('=')))
            {
                // Without a pin, ws:// to another machine always means the runtime's WebSocket.
                players.Add(new Player(path[0], path[1], ""));
                players.Add(new Player(path[0], path[1], args[0]));
            }

            for (var watch = Stopwatch.StartNew(); watch.Elapsed.TotalSeconds < end; Thread.Sleep(16))
            {
                foreach (var p in players) p.Play(watch.Elapsed.Seconds);
                if (watch.Elapsed.TotalSeconds < WarmUpSeconds) continue;

                var best = players.Max(p => p.Newest);
                if (DateTime.UtcNow - best > TimeSpan.FromSeconds(5)) throw new TimeoutException("The ferry stands.");
                foreach (var p in players) p.Behind.Add((best - p.Newest).TotalMilliseconds);
            }

            Print(players);
            foreach (var p in players) p.Client.Dispose();
        }

        private static void Print(List<Player> players)
        {
            Console.WriteLine($"| loss | carrier | frames over {LateMilliseconds} ms behind | behind, p99 |");
            Console.WriteLine("|---|---|---|---|");
            foreach (var p in players)
            {
                p.Behind.Sort();
                double late = 100.0 * p.Behind.Count(ms => ms > LateMilliseconds) / p.Behind.Count;
                double p99 = p.Behind[p.Behind.Count * 99 / 100];
                Console.WriteLine($"| {p.Label} | {string.Join(", ", p.Carriers)} | {late:F1} % | {p99:F0} ms |");
            }
            Console.WriteLine($"{players[0].Behind.Count} frames");
        }
    }

    /// <summary>A fighter who walks back and forth, and watches the ferry.</summary>
    internal sealed class Player
    {
        private Ferry? ferry;
        private Predictor<FighterBody, FighterStickInput>? predictor;

        public Player(string label, string address, string pin)
        {
            Label = label;
            Client.ServerPin = pin;
            Client.Login = async () =>
            {
                await Client.Auth.Guest.Call(new(""));
                var me = await Client.Own<Fighter>();
                predictor = me.Stick.Predict(me.Body, (body, _) => body);
                await Client.Follow(me);
            };
            Client.OnEnter<Ferry>(entered => ferry = entered);
            Client.ConnectedChanged += _ => Carriers.Add(Client.NetworkCarrier);
            Client.Connect(address);
        }

        public GameClient Client { get; } = new();

        public string Label { get; }

        /// <summary>All that it has used.</summary>
        public SortedSet<string> Carriers { get; } = new();

        /// <summary>Milliseconds, for each frame.</summary>
        public List<double> Behind { get; } = new();

        public DateTime Newest => ferry is { Here: true }
            ? ferry.Pos.Value.At
            : throw new InvalidOperationException($"A player with a loss of {Label} does not see the ferry.");

        public void Play(int second)
        {
            Client.Poll();

            var stick = new FighterStickInput { X = (sbyte)(second % 2 == 0 ? 1 : -1) };
            for (int n = predictor?.Due() ?? 0; n > 0; n--) predictor!.Input(stick);
        }
    }
}
