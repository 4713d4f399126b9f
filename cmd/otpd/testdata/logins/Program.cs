// Resets a password, and links and unlinks a login. The arguments are the address, a reset code and a ticket.
using System;
using Game;

const string password = "battery staple";
var client = new GameClient();
client.Run(async () =>
{
    await client.Connect(args[0]);
    await client.Logins.ForgotPassword.Call("nobody");
    await client.Logins.ResetPassword.Call(new("ann", args[1], password));
    await client.Auth.SignIn.Call(new("ann", password));

    var nonce = await client.Logins.Nonce.Call(new(""));
    var linked = await client.Logins.Link.Call(new(new("steam", args[2]), password, ""));
    var entered = await client.Auth.Enter.Call(new("steam", args[2]));

    string subject = linked.External[0].Subject;
    await client.Logins.Unlink.Call(new("steam", subject, password));
    int left = (await client.Logins.List.Call(default)).External.Count;
    Console.WriteLine($"nonce {nonce.Value.Length}, linked {subject}, entered {entered.Name}, left {left}");
});
