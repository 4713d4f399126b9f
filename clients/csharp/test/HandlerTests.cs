#nullable enable
using Game;
using System;
using System.Linq;
using System.Reflection;
using System.Runtime.CompilerServices;
using static Otpd.Tests.UnitTests;

namespace Otpd.Tests
{
    /// <summary>In Unity, the handlers of a destroyed GameObject throw.</summary>
    internal static class HandlerTests
    {
        public static void StaleHandlerSilencesNoOther()
        {
            using var s = new Script();
            string heard = "";
            Action<string>[] scenes = { what => throw new InvalidOperationException(what), what => heard += what };
            foreach (var hear in scenes)
            {
                s.Client.ConnectedChanged += _ => hear("connected ");
                s.Client.Draining += (_, _) => hear("draining ");
                s.Client.Closed += _ => hear("closed");
            }

            s.Connect();
            var (avatar, chest) = (s.Enter<Avatar>(1), s.Enter<Chest>(2));
            foreach (var hear in scenes)
            {
                avatar.Say.Received += _ => hear("said ");
                avatar.Moved += () => hear("moved ");
                avatar.Left += _ => hear("left ");
                chest.Items.EntryChanged += _ => hear("entry ");
                chest.Items.Changed += (_, _) => hear("changed ");
            }

            s.Say(Frame.Update, 1, avatar.Say, "hello");
            s.Say(Frame.Location, 1, List(DoId.WellKnown(2), 5));
            s.Say(Frame.Update, 2, chest.Items, Script.Fields("hat", 1));
            s.Say(Frame.Draining, 0, "");
            s.Client.Dispose();
            Equal("connected said moved entry changed draining left closed", heard);
            Equal(heard, string.Concat(s.Errors.Select(e => e.Message)));
        }

        /// <summary>An event without its own accessors is a single delegate, which stops at an exception.</summary>
        public static void AllEventsKeepTheirHandlersApart()
        {
            var plain = typeof(Client).Assembly.GetTypes()
                .SelectMany(type => type.GetEvents())
                .Where(e => e.AddMethod.IsDefined(typeof(CompilerGeneratedAttribute)));
            Equal("", string.Join(" ", plain.Select(e => e.Name)));
        }

        public static void HandlerMayRemoveItself()
        {
            using var s = new Script().Connect();
            var bell = s.Enter<Bell>(1);
            string heard = "";
            void Once()
            {
                heard += "once ";
                bell.Moved -= Once;
            }
            bell.Moved += Once;
            bell.Moved += () => heard += "always ";

            s.Say(Frame.Location, 1, List(DoId.WellKnown(2), 5));
            s.Say(Frame.Location, 1, List(DoId.WellKnown(2), 6));
            Equal("once always always ", heard);
        }

        public static void StaleOnErrorSilencesNoOther()
        {
            using var s = new Script().Connect();
            s.Client.OnError = _ => throw new InvalidOperationException("This test expects that.");
            s.Client.OnError += s.Errors.Add;
            s.Client.Closed += why => throw why;

            s.Client.Dispose();
            Equal(1, s.Errors.Count);
        }
    }
}
