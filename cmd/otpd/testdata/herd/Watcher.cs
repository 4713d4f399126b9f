// Draws the herd for BenchmarkClients. The argument is the address.
using System;
using System.Diagnostics;
using System.Threading;
using Game;
using Otpd;

using var client = new GameClient();
client.Login = async () =>
{
    await client.Gate.Enter.Call(true);
    await client.Open(DoId.WellKnown(2), 1);
};
_ = client.Connect(args[0]);

var timeline = Timeline.Of(client);
var clock = Stopwatch.StartNew();
for (int frame = 1; ; frame++)
{
    client.Poll();
    timeline.Advance();
    int count = 0;
    double sum = 0;
    foreach (var drawn in timeline.Draw<Sheep, SheepPos>())
    {
        count++;
        sum += drawn.Position.X + drawn.Position.Y;
    }

    if (frame % 60 == 0) Console.WriteLine($"draws {count} at {sum}");
    Thread.Sleep((int)Math.Ceiling(1000.0 / 60 - clock.Elapsed.TotalMilliseconds % (1000.0 / 60)));
}
