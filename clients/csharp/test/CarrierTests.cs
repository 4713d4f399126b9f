#nullable enable
using Game;
using System;
using static Otpd.ConnectionState;
using static Otpd.Tests.UnitTests;

namespace Otpd.Tests
{
    /// <summary>The choice of a carrier, and datagrams, with scripted connections.</summary>
    internal static class CarrierTests
    {
        public static readonly Action[] All =
        {
            PinIsNeverIgnored, DatagramsAreNotCounted, DatagramOvertakesASnapshot, FirstToOpenWins,
            ChangedCertificateIsReportedOnce,
        };

        private static void PinIsNeverIgnored()
        {
            using var s = new Script();
            foreach (string? wrong in new[] { null, "\n", "abc", new string('g', 64) })
            {
                Equal("ServerPin must be the 64 hex digits of the daemon's file client.pin.",
                    Thrown(() => s.Client.ServerPin = wrong!));
            }

            s.Client.ServerPin = new string('a', 64) + "\n";
            Equal("ServerPin cannot be used with Dial. Check the pin there.", Thrown(() => s.Connect()));
            Equal((0, ""), (s.Links.Count, s.Client.NetworkCarrier));

            s.Client.ServerPin = "";
            Equal("websocket", s.Connect().Client.NetworkCarrier);
            Equal("Set ServerPin before you call Connect.", Thrown(() => s.Client.ServerPin = new string('a', 64)));
        }

        private static void ChangedCertificateIsReportedOnce()
        {
            using var s = new Script().Connect();
            (s.Begins, s.Cause) = (ConnectionState.Closed, "link: " + Carriers.WrongPin);
            s.Links[^1].Dispose();
            for (; s.Links.Count < 5; s.Now += 100) s.Client.Poll();

            Equal(1, s.Errors.Count);
            Check(s.Errors[0].Message.Contains("ServerPin"));
        }

        private static void DatagramsAreNotCounted()
        {
            using var s = new Script().Connect();
            var avatar = s.Enter<Avatar>(1);
            s.Say(Frame.Datagram, 1, 2, avatar.Pos, List(2f, 0f));
            s.Say(Frame.Datagram, 1, 1, avatar.Pos, List(1f, 0f));
            s.Say(Frame.Datagram, 77, 3, avatar.Pos, List(3f, 0f));
            Equal(2f, avatar.Pos.Value.X);

            s.Say(Frame.Probe); // the fourth frame, after Welcome, Token and Enter
            Equal(4, s.Sent(Frame.Heartbeat)[^1][^1]);
        }

        private static void DatagramOvertakesASnapshot()
        {
            using var s = new Script().Connect();
            var avatar = s.Enter<Avatar>(1);
            Script.Map At(float x) => Script.Fields(avatar.Pos, List(x, 0f));

            s.Say(Frame.Datagram, 1, 9, avatar.Pos, List(9f, 0f));
            s.Say(s.Entry("Avatar", 1, serial: 5, fields: At(5)));
            s.Say(Frame.Values, 1, 6, Script.Fields());
            s.Say(Frame.Latest, 1, 7, avatar.Pos, List(7f, 0f));
            Equal(9f, avatar.Pos.Value.X);

            s.Say(Frame.Values, 1, 10, At(10));
            Equal(10f, avatar.Pos.Value.X);

            // On the stream nothing overtakes, so there the server's counter has gone back.
            s.Say(Frame.Latest, 1, 11, avatar.Pos, List(11f, 0f));
            s.Say(Frame.Values, 1, 3, At(3));
            Equal(3f, avatar.Pos.Value.X);
        }

        private static void FirstToOpenWins()
        {
            // Each result is the state of the race, of QUIC and of the WebSocket, which is null if it was not dialed.
            Equal((Connecting, Connecting, null), RaceAfter(999, Connecting, Open));
            Equal((Open, Open, null), RaceAfter(999, Open, Open));
            Equal((Open, Closed, Open), RaceAfter(0, Closed, Open));
            Equal((Connecting, Closed, Connecting), RaceAfter(0, Closed, Connecting));
            Equal((Open, Closed, Open), RaceAfter(1000, Connecting, Open));
            Equal((Open, Open, Closed), RaceAfter(1000, Open, Connecting));
            Equal((Closed, Closed, Closed), RaceAfter(1000, Connecting, Closed));
        }

        private static (ConnectionState, ConnectionState, ConnectionState?) RaceAfter(
            double time, ConnectionState quicBecomes, ConnectionState socketIs)
        {
            using var s = new Script();
            var quic = new Script.Link(new Uri("ws://127.0.0.1:1")) { State = Connecting };
            Script.Link? socket = null;
            using var race = new Race(
                s.Client.Session.Loop, quic, 1000, () => socket = new Script.Link(quic.Url) { State = socketIs });

            s.Now = time;
            if (race.State == Connecting) quic.State = quicBecomes;
            return (race.State, quic.State, socket?.State);
        }
    }
}
