namespace Otpd.Tests { internal static class UnitTests { public static int Run() => 0; } }
