#nullable enable
using System;
using System.Collections.Generic;
using Game;
using Otpd;

/// <summary>A player of the game that otpd new creates. It needs no engine.</summary>
public sealed class Player
{
    private readonly Dictionary<Avatar, Smoother<AvatarBody>> others = new();
    private Predictor<AvatarBody, AvatarStickInput>? mine;
    private string token = ""; // save it, and the player keeps the avatar

    public Player()
    {
        Client.Login = async () =>
        {
            token = (await Client.Auth.Guest.Call(new(token))).Token.Secret;
            await Client.Follow(await Client.Own<Avatar>());
        };
        Client.OnEnter<Avatar>(avatar =>
        {
            if (avatar.Owned)
            {
                mine = avatar.Stick.Predict(avatar.Body, Step);
                mine.Between = Between;
                return;
            }
            var smoother = others[avatar] = new Smoother<AvatarBody>(Between);
            smoother.Set(Client.Now, avatar.Body.Value);
            avatar.Body.Changed += (body, _) => smoother.Add(body.At, body);
            avatar.Left += _ => others.Remove(avatar);
        });
    }

    public GameClient Client { get; } = new();

    /// <summary>Call it in each frame. x and y are -1, 0 or 1.</summary>
    public void Steer(int x, int y)
    {
        for (int n = mine?.Due() ?? 0; n > 0 && (x != 0 || y != 0); n--) mine!.Input(new((sbyte)x, (sbyte)y));
    }

    /// <summary>Where to draw an avatar: the own one is predicted, and the others are smoothed.</summary>
    public AvatarBody Place(Avatar avatar) => others.TryGetValue(avatar, out var smoother) ? smoother.At(Client.Now) : mine!.Shown;

    // The same as OnStick in game.go.
    private static AvatarBody Step(AvatarBody body, AvatarStickInput stick)
    {
        body.X = Math.Clamp(body.X + stick.X * 6f / 30, -20, 20);
        body.Y = Math.Clamp(body.Y + stick.Y * 6f / 30, -20, 20);
        return body;
    }

    private static AvatarBody Between(AvatarBody a, AvatarBody b, float f) => new(a.X + (b.X - a.X) * f, a.Y + (b.Y - a.Y) * f, b.At, b.Input);
}
