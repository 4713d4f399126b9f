using System;
using System.Threading.Tasks;
using Game;

var player = new Player();
Exception? closed = null;
player.Client.Closed += why => closed = why;
player.Client.Run(async () => // polls the client, as an engine's frames would
{
    await player.Client.Connect(args[0]);
    for (int frame = 0; closed == null; frame++)
    {
        player.Steer(frame / 60 % 2 == 0 ? 1 : -1, 0);
        foreach (var avatar in player.Client.All<Avatar>())
        {
            if (frame % 30 == 0) Console.WriteLine($"{(avatar.Owned ? "I am" : "I see")} {avatar.Name.Value} at x={player.Place(avatar).X:F1}");
        }
        await Task.Delay(16);
    }
    Console.WriteLine(closed.Message);
});
