#nullable enable
using Game;
using System;
using System.Collections.Generic;
using System.Linq;

namespace Otpd.Tests
{
    /// <summary>A client whose connections and clock belong to the test, for what a daemon seldom does.</summary>
    internal sealed class Script : IDisposable
    {
        public Script(Client? client = null)
        {
            Client = client ?? new GameClient();
            Client.Session.Loop.Time = () => Now;
            Client.OnError = Errors.Add;
            Client.Dial = url =>
            {
                Links.Add(new Link(url) { State = Begins, Closure = (0, Cause) });
                return Links[^1];
            };
        }

        public Client Client { get; }

        /// <summary>In milliseconds.</summary>
        public double Now { get; set; }

        /// <summary>The state of new connections.</summary>
        public ConnectionState Begins { get; set; } = ConnectionState.Open;

        /// <summary>Why the next connections end.</summary>
        public string Cause { get; set; } = "";

        public List<Exception> Errors { get; } = new();

        public List<Link> Links { get; } = new();

        /// <summary>Encodes a frame. An array is an array, and a <see cref="Map"/> a map.</summary>
        public static byte[] Encode(params object?[] members) => Write(new Writer(), members).Span.ToArray();

        public static Map Fields(params object?[] pairs) => new(pairs);

        public void Dispose() => Client.Dispose();

        public Script Connect()
        {
            var connected = Client.Connect("127.0.0.1:1");
            Client.Poll();
            Say(Frame.Welcome, DoId.WellKnown(99), new byte[32], 1, 90_000, 0);
            Say(Frame.Token, new byte[16], 60_000);
            UnitTests.Check(connected.IsCompletedSuccessfully);
            return this;
        }

        public void Say(params object?[] members) => Deliver(Encode(members));

        public void Deliver(ReadOnlySpan<byte> bytes)
        {
            Links[^1].Down.Raw(bytes);
            Client.Poll();
        }

        /// <summary>The frame by which the object #(100 + alias) enters.</summary>
        public object?[] Entry(string name, int alias, bool owned = false, int serial = 0, Map? fields = null)
        {
            var schema = Client.Session.Classes.Own;
            return new object?[]
            {
                Frame.Enter, alias, DoId.WellKnown(100 + (ulong)alias), Array.IndexOf(schema.Classes, schema.Named[name]),
                new object[] { DoId.WellKnown(2), 1 }, serial, owned, new object[] { 1, 1, 1 }, fields ?? Fields(),
            };
        }

        public T Enter<T>(int alias, bool owned = false, int serial = 0) where T : DistributedObject
        {
            Say(Entry(typeof(T).Name, alias, owned, serial));
            return (T)Client.Find(DoId.WellKnown(100 + (ulong)alias))!;
        }

        /// <summary>Returns the frames of a kind that the client has sent on its last connection.</summary>
        public List<byte[]> Sent(Frame kind)
        {
            var frames = new List<byte[]>();
            for (var r = new Reader(Links[^1].Up.Span); !r.Rest.IsEmpty;) frames.Add(r.Value().ToArray());
            return frames.FindAll(f => new Reader(f.AsSpan(1)).Int() == (int)kind);
        }

        private static Writer Write(Writer w, object? v) => v switch
        {
            null => w.Nil(),
            bool b => w.Bool(b),
            float f => w.Float32(f),
            double d => w.Float64(d),
            string s => w.String(s),
            byte[] b => w.Bytes(b),
            DoId id => w.Id(id),
            Field f => w.Int(f.Spec.Number),
            Map m => m.Pairs.Aggregate(w.Map(m.Pairs.Length / 2), Write),
            object?[] list => list.Aggregate(w.Array(list.Length), Write),
            _ => w.Int(Convert.ToInt64(v, null)),
        };

        internal sealed class Map
        {
            public Map(object?[] pairs) => Pairs = pairs;

            public object?[] Pairs { get; }
        }

        internal sealed class Link : IConnection
        {
            public Link(Uri url) => Url = url;

            public Uri Url { get; }

            public Writer Up { get; } = new();

            public Writer Down { get; } = new();

            public ConnectionState State { get; set; } = ConnectionState.Open;

            public (int Code, string Text) Closure { get; set; } = (0, "");

            public void Send(ReadOnlySpan<byte> bytes) => Up.Raw(bytes);

            public int Receive(Span<byte> buffer)
            {
                int n = Math.Min(buffer.Length, Down.Length);
                Down.Span.Slice(0, n).CopyTo(buffer);
                Down.Drop(n);
                return n;
            }

            public void Dispose() => State = ConnectionState.Closed;
        }
    }
}
