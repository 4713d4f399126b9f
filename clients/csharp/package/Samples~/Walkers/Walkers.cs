#nullable enable
using System;
using System.Collections.Generic;
using UnityEngine;

/// <summary>
/// Plays the game that otpd new creates, with a capsule for each avatar. Add it to an empty GameObject. It needs
/// Game.cs, which otpd dev writes, and Player.cs from the manual.
/// </summary>
public sealed class Walkers : MonoBehaviour
{
    [SerializeField] private string address = "127.0.0.1:7198";

    [Tooltip("Where PlayerPrefs keeps the login. Two players on one computer need different keys.")]
    [SerializeField] private string tokenKey = "otpd.token";

    // The figures of the last frame and of the one that is being drawn, by the timeline's keys.
    private Dictionary<int, GameObject> figures = new(), next = new();
    private Player player = null!; // set by OnEnable
    private Exception? closed;

    private void OnEnable()
    {
        Application.runInBackground = true; // the server disconnects a client that is not polled
        Join(PlayerPrefs.GetString(tokenKey));
    }

    private void OnDisable()
    {
        player.Client.Dispose();
        DestroyFigures();
    }

    private void Update()
    {
        player.Client.Poll();
        player.Steer(Math.Sign(Input.GetAxisRaw("Horizontal")), -Math.Sign(Input.GetAxisRaw("Vertical")));

        foreach (var avatar in player.Draw())
        {
            if (!figures.Remove(avatar.Key, out var figure)) figure = GameObject.CreatePrimitive(PrimitiveType.Capsule);
            figure.transform.position = new Vector3(avatar.Position.X, 1, -avatar.Position.Y);
            next[avatar.Key] = figure;
        }

        DestroyFigures(); // those that were not drawn
        (figures, next) = (next, figures);
    }

    private void OnGUI()
    {
        if (closed == null)
        {
            GUILayout.Label(player.Client.Connected ? $"Connected by {player.Client.NetworkCarrier}" : "Connecting...");
        }
        else if (player.TokenRefused)
        {
            GUILayout.Label($"The saved login was refused: {closed.Message}");
            if (GUILayout.Button("Start as a new guest")) Join("");
        }
        else
        {
            GUILayout.Label(closed.Message);
            if (GUILayout.Button("Try again")) Join(PlayerPrefs.GetString(tokenKey));
        }
    }

    private void Join(string token)
    {
        closed = null;
        player = new Player(token, SaveToken);
        player.Client.OnError = Debug.LogException;
        player.Client.Closed += why => closed = why;

        try
        {
            _ = player.Client.Connect(address); // if the server does not answer, Closed says so
        }
        catch (ArgumentException malformed)
        {
            closed = malformed;
        }
    }

    private void SaveToken(string token)
    {
        PlayerPrefs.SetString(tokenKey, token);
        PlayerPrefs.Save();
    }

    private void DestroyFigures()
    {
        foreach (var figure in figures.Values) Destroy(figure);
        figures.Clear();
    }
}
