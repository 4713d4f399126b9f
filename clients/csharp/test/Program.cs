#nullable enable
using System;
using System.Linq;
using System.Threading.Tasks;

namespace Otpd.Tests
{
    /// <summary>With OTPD_CONFORM this is the driver for <c>otpd conform</c>, and without it the unit tests. The same file runs on .NET and on Mono.</summary>
    internal static class Program
    {
        /// <summary>How many scenarios are played at once.</summary>
        private const int Parallel = 6;

        /// <summary>With OTPD_NATIVE, libotpd has to load. If it is "pin", the driver uses the suite's pin.</summary>
        public static string? Native { get; } = Environment.GetEnvironmentVariable("OTPD_NATIVE");

        private static int Main(string[] args)
        {
            if ((Native == null) != (NativeHandle.Unavailable != null))
            {
                Console.Error.WriteLine(NativeHandle.Unavailable ?? "libotpd has loaded, but OTPD_NATIVE is not set.");
                return 2;
            }

            using var signals = args.Contains("signals") ? new Signals() : null;
            if (Environment.GetEnvironmentVariable("OTPD_CONFORM") is not { } suite) return UnitTests.Run();
            Task.WaitAll(Enumerable.Range(0, Parallel).Select(_ => Task.Factory.StartNew(() =>
            {
                while (Driver.Play(new Uri(suite))) { }
            }, default, TaskCreationOptions.LongRunning, TaskScheduler.Default)).ToArray());
            return 0;
        }
    }
}
