using System;
using System.Threading.Tasks;

var player = new Player("", _ => { }); // a new guest each time
Exception? closed = null;
player.Client.Closed += why => closed = why;
player.Client.Run(async () => // polls the client, as an engine's frames would
{
    await player.Client.Connect(args[0]);
    Console.WriteLine($"Connected by {player.Client.NetworkCarrier}");

    for (int frame = 0; closed == null; frame++)
    {
        player.Steer(frame / 60 % 2 == 0 ? 1 : -1, 0);
        foreach (var drawn in player.Draw())
        {
            if (frame % 30 != 0 || drawn.Object is not { } avatar) continue;
            Console.WriteLine($"{(avatar.Owned ? "I am" : "I see")} {avatar.Name.Value} at x={drawn.Position.X:F1}");
        }
        await Task.Delay(16);
    }
    Console.WriteLine(closed.Message);
});
