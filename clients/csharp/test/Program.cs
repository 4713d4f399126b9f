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

        private static int Main()
        {
            if (Environment.GetEnvironmentVariable("OTPD_CONFORM") is not { } suite) return UnitTests.Run();
            Task.WaitAll(Enumerable.Range(0, Parallel).Select(_ => Task.Factory.StartNew(() =>
            {
                while (Driver.Play(new Uri(suite))) { }
            }, default, TaskCreationOptions.LongRunning, TaskScheduler.Default)).ToArray());
            return 0;
        }
    }
}
