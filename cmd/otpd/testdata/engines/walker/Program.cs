// Paces up and down in examples/arena, and prints what examples/c prints. The argument is the address.
using System;
using System.Threading.Tasks;
using Game;
using Otpd;

using var client = new GameClient();
Predictor<FighterBody, FighterStickInput>? predictor = null;

client.ConnectedChanged += TellCarrier;
client.Login = async () =>
{
    await client.Auth.Guest.Call(new(""));
    var me = await client.Own<Fighter>();
    await client.Follow(me);
    predictor = me.Stick.Predict(me.Body, Step);
    Console.WriteLine($"logged in as {me.Id}");
};

client.Run(async () =>
{
    await client.Connect(args[0]);
    TellCarrier(true);

    var timeline = Timeline.Of(client);
    for (int frame = 0; ; frame++)
    {
        for (int n = predictor!.Due(); n > 0; n--) predictor.Input(new() { X = (sbyte)(frame % 120 < 60 ? 1 : -1) });

        timeline.Advance();
        foreach (var drawn in timeline.Draw<Fighter, FighterBody>())
        {
            if (frame % 15 == 0) Console.WriteLine($"Fighter {drawn.Object!.Id} at {drawn.Position.X:F2}");
        }
        await Task.Delay(33);
    }
});

void TellCarrier(bool connected) =>
    Console.WriteLine(connected ? $"connected by {client.NetworkCarrier}".ToLowerInvariant() : "reconnecting");

static FighterBody Step(FighterBody body, FighterStickInput stick)
{
    body.X = Math.Clamp(body.X + stick.X * 5.0 / 30, -15, 15);
    return body;
}
