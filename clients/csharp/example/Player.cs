#nullable enable
using System;
using System.Collections.Generic;
using System.Threading.Tasks;
using Game;
using Otpd;

/// <summary>A player of the game that otpd new creates. It needs no engine.</summary>
public sealed class Player
{
    private readonly Timeline timeline;
    private readonly List<Drawn<Avatar, AvatarBody>> avatars = new();
    private readonly Action<string> saveToken;
    private Predictor<AvatarBody, AvatarStickInput>? mine;
    private string token;

    /// <summary>With the token that was saved last, the player keeps the avatar. An empty one makes a guest.</summary>
    public Player(string token, Action<string> saveToken)
    {
        (this.token, this.saveToken) = (token, saveToken);
        timeline = Timeline.Of(Client);
        Client.Login = LogIn;
        Client.OnEnter<Avatar>(avatar =>
        {
            if (avatar.Owned) mine = avatar.Stick.Predict(avatar.Body, Step);
        });
    }

    public GameClient Client { get; } = new();

    /// <summary>The client has closed because the token is expired, revoked or damaged, or the account is banned.</summary>
    public bool TokenRefused { get; private set; }

    /// <summary>Call it in each frame, after Poll. x and y are -1, 0 or 1.</summary>
    public void Steer(int x, int y)
    {
        for (int n = mine?.Due() ?? 0; n > 0 && (x != 0 || y != 0); n--) mine!.Input(new((sbyte)x, (sbyte)y));
    }

    /// <summary>What this frame shows: the own avatar as it is predicted, and the others a little late.</summary>
    public List<Drawn<Avatar, AvatarBody>> Draw()
    {
        timeline.Advance();
        return timeline.Draw(avatars);
    }

    // Runs at the start of each session.
    private async Task LogIn()
    {
        try
        {
            token = (await Client.Auth.Guest.Call(new(token))).Token.Secret;
        }
        catch (Exception e) when (e is ServerException { Code: Code.Denied } or ArgumentException)
        {
            TokenRefused = true;
            throw;
        }

        saveToken(token);
        await Client.Follow(await Client.Own<Avatar>());
    }

    // The same as step in the server's Go code.
    private static AvatarBody Step(AvatarBody body, AvatarStickInput stick)
    {
        body.X = Math.Clamp(body.X + stick.X * 6f / 30, -20, 20);
        body.Y = Math.Clamp(body.Y + stick.Y * 6f / 30, -20, 20);
        return body;
    }
}
