#nullable enable
using System;
using System.Collections.Generic;

// As much of Unity's API as the sample uses. What is internal is the test's, and Unity does not have it.
namespace UnityEngine
{
    public enum PrimitiveType { Capsule }

    public class Object
    {
        public static void Destroy(Object obj) => GameObject.Scene.Remove((GameObject)obj);
    }

    public class MonoBehaviour : Object { }

    /// <summary>It clashes with the game's class in a file that uses both namespaces.</summary>
    public class Avatar : Object { }

    public sealed class GameObject : Object
    {
        internal static readonly List<GameObject> Scene = new();

        public Transform transform { get; } = new();

        public static GameObject CreatePrimitive(PrimitiveType type)
        {
            Scene.Add(new GameObject());
            return Scene[^1];
        }
    }

    public class Transform
    {
        public Vector3 position { get; set; }
    }

    public readonly struct Vector3
    {
        internal readonly float X;

        public Vector3(float x, float y, float z) => X = x;
    }

    [AttributeUsage(AttributeTargets.Field)]
    public sealed class SerializeFieldAttribute : Attribute { }

    [AttributeUsage(AttributeTargets.Field)]
    public sealed class TooltipAttribute : Attribute
    {
        public TooltipAttribute(string tooltip) { }
    }

    public static class Application
    {
        public static bool runInBackground { get; set; }
    }

    public static class Debug
    {
        internal static readonly List<Exception> Logged = new();

        public static void LogException(Exception exception) => Logged.Add(exception);
    }

    /// <summary>The player holds the right arrow all the time, also during the login.</summary>
    public static class Input
    {
        public static float GetAxisRaw(string axisName) => axisName == "Horizontal" ? 1 : 0;
    }

    public static class PlayerPrefs
    {
        private static readonly Dictionary<string, string> Values = new();

        public static string GetString(string key) => Values.GetValueOrDefault(key, "");

        public static void SetString(string key, string value) => Values[key] = value;

        public static void Save() { }
    }

    public static class GUILayout
    {
        internal static string Shown = "", Clicked = "";

        public static void Label(string text) => Shown = text;

        public static bool Button(string text) => text == Clicked;
    }
}
