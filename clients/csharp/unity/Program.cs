#nullable enable
using System;
using System.Diagnostics;
using System.Reflection;
using System.Threading;
using UnityEngine;

// Sends the sample the messages that Unity would. The argument is the address of a server without other players.
const BindingFlags Private = BindingFlags.Instance | BindingFlags.NonPublic;
const string Key = "otpd.token";

var sample = new Walkers();
var address = typeof(Walkers).GetField("address", Private);

address.SetValue(sample, "");
Send("OnEnable");
Until("the address is refused", () => GUILayout.Shown.Contains("is not a server address"));
Send("OnDisable");
address.SetValue(sample, args[0]);

PlayerPrefs.SetString(Key, new string('0', 500));
Send("OnEnable");
Until("a damaged token is refused", () => GUILayout.Shown.Contains("The saved login was refused"));
Send("OnDisable");
GUILayout.Shown = "";

PlayerPrefs.SetString(Key, "expired");
Send("OnEnable");
Until("the token is refused", () => GUILayout.Shown.Contains("The saved login was refused"));
Until("it is kept until the player decides", () => PlayerPrefs.GetString(Key) == "expired");

GUILayout.Clicked = "Start as a new guest";
Until("there is a figure", () => GameObject.Scene.Count == 1 && PlayerPrefs.GetString(Key) != "expired");
var figure = GameObject.Scene[0].transform;
float start = figure.position.X;
Until("it walks", () => figure.position.X >= Math.Min(start + 2, 20));

var account = Client().Account;
Send("OnDisable");
Send("OnEnable");
Until("the token leads to the same account", () => Client().Account == account && GameObject.Scene.Count == 1);

Client().Dispose();
Until("the figure goes with the session", () => GameObject.Scene.Count == 0);

void Send(string message) => typeof(Walkers).GetMethod(message, Private).Invoke(sample, null);

Otpd.Client Client() => ((Player)typeof(Walkers).GetField("player", Private).GetValue(sample)).Client;

void Until(string what, Func<bool> holds)
{
    for (var watch = Stopwatch.StartNew(); !holds(); Thread.Sleep(16))
    {
        if (watch.Elapsed.TotalMinutes > 1) throw new TimeoutException($"Want: {what}. Shown: {GUILayout.Shown}");

        Send("Update");
        Send("OnGUI");
        if (UnityEngine.Debug.Logged.Count > 0) throw new AggregateException(UnityEngine.Debug.Logged);
    }
}
