#nullable enable
using Game;
using System;
using System.Linq;
using static Otpd.Tests.UnitTests;

namespace Otpd.Tests
{
    /// <summary>Small values, where the conformance suite cannot show them.</summary>
    internal static class SmallTests
    {
        /// <summary>A frame with one run of records.</summary>
        private static byte[] Small(Field field, params byte[] records) =>
            Script.Encode(Frame.Small, 0, new byte[] { 0, (byte)field.Spec.Number }.Concat(records).ToArray());

        public static void DifferencesAllocateNothing()
        {
            using var s = new Script().Connect();
            var bell = s.Enter<Bell>(2);
            s.Deliver(Small(bell.Swing, 2, 3, 1, 0, 0));

            // The unknown alias 1 goes up by 3, and the bell does the same. The serial wraps around.
            byte[] step = Small(bell.Swing, 1, 4, 6, 1, 0);
            s.Deliver(step);
            long before = GC.GetAllocatedBytesForCurrentThread();
            for (int i = 1; i < 70_000; i++) s.Deliver(step);

            Equal(0, GC.GetAllocatedBytesForCurrentThread() - before);
            Equal(210_000, bell.Swing.Value);
        }

        public static void StaleValueIsStillABase()
        {
            using var s = new Script().Connect();
            var bell = s.Enter<Bell>(1, serial: 5);
            s.Deliver(Small(bell.Swing, 1, 3, 5, 0, 40));
            Equal(0, bell.Swing.Value);

            s.Deliver(Small(bell.Swing, 1, 4, 4));
            Equal(42, bell.Swing.Value);
        }

        public static void MalformedRecordsEndTheSession()
        {
            byte[][] malformed =
            {
                new byte[] { 1 }, new byte[] { 1, 4 }, new byte[] { 1, 1, 0, 0 }, new byte[] { 1, 5, 0, 0, 1, 1 },
                new byte[] { 1, 4, 128, 128, 128, 128, 128, 128, 64 }, new byte[] { 128, 128, 128, 128, 16, 0 },
            };
            foreach (byte[] records in malformed)
            {
                using var s = new Script().Connect();
                string why = "";
                s.Client.Closed += e => why = e.Message;
                s.Deliver(Small(s.Enter<Bell>(1).Swing, records));
                Check(why.Contains("cannot read", StringComparison.Ordinal));
            }
        }

        public static void ProbeIsAnsweredAtOnce()
        {
            using var s = new Script().Connect();
            s.Say(Frame.Probe);
            Check(s.Sent(Frame.Heartbeat)[^1].SequenceEqual(Script.Encode(Frame.Heartbeat, 3)));
        }
    }
}
