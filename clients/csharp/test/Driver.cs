#nullable enable
using Game;
using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Linq;
using System.Net.Http;
using System.Net.WebSockets;
using System.Reflection;
using System.Text;
using System.Threading;
using System.Threading.Tasks;

namespace Otpd.Tests
{
    /// <summary>Plays one scenario of docs/games/writing-a-client.md with the library's public API.</summary>
    internal sealed partial class Driver : IDisposable
    {
        private static readonly string[] Abilities =
            { "cancel", "patient", "send-rate", "draw", "ahead", "visit", "timeline", "timing", "rest" };

        private readonly GameClient client = new();
        private readonly ClientWebSocket suite = new();
        private readonly BlockingCollection<string> said = new();
        private readonly Dictionary<string, Interest> interests = new();
        private CancellationTokenSource calls = new();
        private Predictor<KartRide, KartPedalInput>? predictor;
        private int corrections;
        private bool failLogin;

        /// <summary>Returns false if the suite has said exit.</summary>
        public static bool Play(Uri url)
        {
            using var driver = new Driver();
            bool again = false;
            driver.client.Run(async () => again = await driver.Serve(url));
            return again;
        }

        public void Dispose()
        {
            said.CompleteAdding();
            calls.Dispose();
            client.Dispose();
            suite.Dispose();
        }

        private async Task<bool> Serve(Uri url)
        {
            suite.Options.Proxy = null;
            await suite.ConnectAsync(url, default);
            new Thread(Speak) { IsBackground = true }.Start();
            Say(new { can = Program.Native == null ? Abilities : Abilities.Append("udp").ToArray() });
            byte[] buffer = new byte[1 << 20];
            for (int n = 0; ;)
            {
                var got = await suite.ReceiveAsync(buffer.AsMemory(n), default);
                if (got.MessageType == WebSocketMessageType.Close)
                {
                    await suite.CloseOutputAsync(WebSocketCloseStatus.NormalClosure, "", default);
                    return true;
                }
                n += got.Count;
                if (!got.EndOfMessage) continue;
                var command = Json.Parse(Encoding.UTF8.GetString(buffer, 0, n));
                if (command["do"]!.Text == "exit") return false;
                n = 0;
                _ = Answer(command);
            }
        }

        private void Speak()
        {
            try
            {
                foreach (string text in said.GetConsumingEnumerable()) suite.SendAsync(new ArraySegment<byte>(Encoding.UTF8.GetBytes(text)), WebSocketMessageType.Text, true, default).Wait();
            }
            catch (Exception e) when (e is AggregateException or WebSocketException or InvalidOperationException)
            {
                // The scenario is over.
            }
        }

        private void Say(object message) => said.Add(JsonValues.Write(message));

        private static object Describe(Exception e) =>
            e is TargetInvocationException { InnerException: { } inner } ? Describe(inner) : new
            {
                text = e.Message,
                code = (e as ServerException)?.Code,
                reason = (e as ServerException)?.Reason,
                until = (double?)(e as ServerException)?.Until?.ToUnixTimeSeconds(),
            };

        private async Task Answer(Json c)
        {
            try
            {
                Say(new { n = c["n"]!.Number, ok = await Run(c) });
            }
            catch (Exception e)
            {
                Say(new { n = c["n"]!.Number, error = Describe(e) });
            }
        }

        private async Task<object?> Run(Json c)
        {
            T Get<T>(string member) => (T)JsonValues.Read(typeof(T), c[member]!);
            DistributedObject Target() => client.Find(Get<DoId>("id")) ?? throw new InvalidOperationException("The object is not here.");
            uint[] Zones() => Get<IReadOnlyList<uint>>("zones").ToArray();
            Assignment[] Values() => c["values"]?.Keys.Select(name => (Assignment)Invoke(FieldOf(Target(), name), "To", c["values"]![name]!)).ToArray() ?? Array.Empty<Assignment>();
            string interest = c["interest"]?.Text ?? "", field = c["field"]?.Text ?? "";
            switch (c["do"]!.Text)
            {
                case "connect":
                    if (Program.Native == "pin") client.ServerPin = Get<string>("pin");
                    await Connect(Get<IReadOnlyList<string>>("addresses"), Get<string>("version"), Get<bool>("login"));
                    break;
                case "fail-login": failLogin = true; break;
                case "disconnect": client.Dispose(); break;
                case "view": return client.All<DistributedObject>().Select(Show).ToList();
                case "open": interests[interest] = await client.Open(Get<DoId>("parent"), Zones()); break;
                case "follow": interests[interest] = await client.Follow(Target(), Get<byte>("outer")); break;
                case "alter": await interests[interest].Alter(Get<DoId>("parent"), Zones()); break;
                case "close": await interests[interest].Close(); break;
                case "allow": FieldOf(Target(), field).Allow(); break;
                case "set" when c["values"]!.Keys.Count == 1: _ = Invoke(FieldOf(Target(), c["values"]!.Keys[0]), "Set", c["values"]!.Items[0]); break;
                case "set": _ = Target().Set(Values()); break;
                case "move": _ = Target().Move(new Location(Get<DoId>("parent"), Get<uint>("zone")), Values()); break;
                case "send": _ = Invoke(FieldOf(Target(), field), "Send", c["value"]!); break;
                case "call":
                    var call = (Task)Invoke(FieldOf(Target(), field), "Call", c["value"]!, c["timeout"] is { } ms ? TimeSpan.FromMilliseconds(ms.Number) : null, calls.Token);
                    await call;
                    return call.GetType().GetProperty("Result")!.GetValue(call);
                case "cancel":
                    calls.Cancel();
                    calls = new CancellationTokenSource();
                    break;
                case "predict":
                    var kart = (Kart)Target();
                    (predictor, corrections) = (kart.Pedal.Predict(kart.Ride, Step), 0);
                    predictor.Corrected += (_, _) => corrections++;
                    predictor.SendRate = c["rate"]?.Number ?? 0;
                    break;
                case "input":
                    foreach (var pedal in Get<IReadOnlyList<KartPedalInput>>("inputs")) predictor!.Input(pedal);
                    break;
                case "due": return UseDueInputs();
                case "predicted" or "frame":
                    if (c["do"]!.Text == "frame") predictor!.Due();
                    return new { predictor!.Value.X, used = ((Kart)Target()).Ride.Value.Input, corrections };
                case "smooth": return Smooth(Get<IReadOnlyList<IReadOnlyList<double>>>("samples"), Get<IReadOnlyList<double>>("at"));
                case "draw": return Draw(Get<IReadOnlyList<IReadOnlyList<double>>>("events"), Get<bool>("fixed"), c["ahead"] is null ? 0 : Get<double>("ahead"));
                case "shoot": Shoot((Archer)Target(), (int)(c["arrows"]?.Number ?? 1)); break;
                case "drawn": return Drawn(Get<bool>("advance"));
                case "playback": return Replay(c["cues"]!);
                default: throw new NotSupportedException($"The driver has no command {c["do"]!.Text}.");
            }
            return null;
        }

        private static KartRide Step(KartRide ride, KartPedalInput pedal)
        {
            ride.X = (float)(ride.X + pedal.X / 10.0);
            return ride;
        }

        private static double[] Smooth(IReadOnlyList<IReadOnlyList<double>> samples, IReadOnlyList<double> times)
        {
            var smoother = new Smoother<double>((a, b, f) => a + (b - a) * f);
            smoother.Set(DateTime.UnixEpoch.AddMilliseconds(samples[0][0]), samples[0][1]);
            foreach (var s in samples.Skip(1)) smoother.Add(DateTime.UnixEpoch.AddMilliseconds(s[0]), s[1]);
            return times.Select(t => smoother.At(DateTime.UnixEpoch.AddMilliseconds(t))).ToArray();
        }

        private static List<double> Draw(IReadOnlyList<IReadOnlyList<double>> events, bool isFixed, double ahead)
        {
            var smoother = new Smoother<double>((a, b, f) => a + (b - a) * f) { Adaptive = !isFixed, Ahead = TimeSpan.FromMilliseconds(ahead) };
            smoother.Set(DateTime.UnixEpoch.AddMilliseconds(events[0][0]), events[0][1]);

            var places = new List<double>();
            foreach (var e in events.Skip(1))
            {
                var at = DateTime.UnixEpoch.AddMilliseconds(e[0]);
                if (e.Count > 1) smoother.Add(at, e[1]);
                else places.Add(smoother.At(at));
            }
            return places;
        }

        private async Task Connect(IReadOnlyList<string> addresses, string version, bool login)
        {
            client.Version = version;
            client.Login = login ? Login : null;
            client.ConnectedChanged += value => Say(new { saw = "connected", value });
            client.OnError = e =>
            {
                if (e is not ServerException refusal) Console.Error.WriteLine(e);
                else if (refusal.Code != 0 && !refusal.OutcomeUnknown) Say(new { saw = "refused", value = refusal.Code });
            };
            await client.Connect(string.Join(",", addresses));
            client.Closed += why => Say(new { saw = "closed", error = Describe(why) });
            Listen(client.Board);
            client.OnEnter<DistributedObject>(o =>
            {
                Say(new { saw = "enter", id = o.Id });
                o.Left += deleted => Say(new { saw = deleted ? "delete" : "leave", id = o.Id });
                Listen(o);
            });
            client.OnEnter<Avatar>(o => o.Ask.Handler = value =>
            {
                Say(new { saw = "event", id = o.Id, field = "Ask", value });
                return value == "fail" ? throw new InvalidOperationException("the player says no") : Task.FromResult(value + "!");
            });
        }

        private async Task Login()
        {
            await Task.Yield(); // the library must know the login's requests after an await, too
            if (failLogin)
            {
                failLogin = false;
                throw new HttpRequestException("There is no network.");
            }
            await client.Gate.Login.Call("ann");
            Say(new { saw = "login" });
        }

        private void Listen(DistributedObject o)
        {
            if (o is Archer archer)
            {
                archer.Shout.Received += value =>
                    Timeline.Of(client).Later(() => Say(new { saw = "event", id = o.Id, field = "Shout", value }));
                return;
            }

            foreach (var (name, field) in FieldsOf(o))
            {
                string kind = field.GetType().Name.Split('`')[0];
                if (kind is "CallField" or "InputField" || kind is "ListField" or "MapField" && o is not Chest) continue;
                typeof(Driver).GetMethod("Hear" + kind, BindingFlags.NonPublic | BindingFlags.Instance)!
                    .MakeGenericMethod(field.GetType().GetGenericArguments()).Invoke(this, new object[] { field, o.Id, name });
            }
        }

        private void HearField<T>(Field<T> f, DoId id, string field) => f.Changed += (value, _) => Say(new { saw = "field", id, field, value });

        private void HearEventField<T>(EventField<T> f, DoId id, string field) => f.Received += value => Say(new { saw = "event", id, field, value });

        private void HearListField<T>(ListField<T> f, DoId id, string field) => f.EntryChanged += e => SayEntry(e, id, field);

        private void HearMapField<T>(MapField<T> f, DoId id, string field) => f.EntryChanged += e => SayEntry(e, id, field);

        private void SayEntry<TKey, T>(EntryChange<TKey, T> e, DoId id, string field) =>
            Say(new { saw = "entry", id, field, key = e.Key, value = e.Removed ? null : (object?)e.New, old = e.Added ? null : (object?)e.Old });

        private static object Show(DistributedObject o) => new
        {
            id = o.Id, @class = o.ClassName, parent = o.Location.Parent, zone = o.Location.Zone, owned = o.Owned,
            values = FieldsOf(o).Where(f => f.Field is StateField).ToDictionary(f => f.Name, f => f.Field.GetType().GetProperty("Value")!.GetValue(f.Field)),
        };

        private static IEnumerable<(string Name, Field Field)> FieldsOf(DistributedObject o) =>
            o.GetType().GetProperties().Where(p => p.PropertyType.IsSubclassOf(typeof(Field))).Select(p => (p.Name.TrimEnd('_'), (Field)p.GetValue(o)!));

        private static Field FieldOf(DistributedObject o, string name) => FieldsOf(o).Single(f => f.Name == name).Field;

        /// <summary>Calls a method whose first argument is a value of the game.</summary>
        private static object Invoke(Field f, string name, Json value, params object?[] more)
        {
            var method = f.GetType().GetMethod(name)!;
            return method.Invoke(f, more.Prepend(JsonValues.Read(method.GetParameters()[0].ParameterType, value)).ToArray())!;
        }
    }
}
