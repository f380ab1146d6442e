using System.Diagnostics;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Ca.Tests;

internal static class OpenSsl
{
    /// <summary>Returns standard output followed by standard error.</summary>
    public static async Task<string> RunAsync(params string[] arguments)
    {
        Assert.SkipWhen(Programs.Find("openssl") is null, "openssl is not installed");
        var start = new ProcessStartInfo("openssl", arguments) { RedirectStandardOutput = true, RedirectStandardError = true };
        using var process = Process.Start(start)!;
        var (output, error) = (process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        await process.WaitForExitAsync().WaitAsync(Eventually.DefaultTimeout);
        return await output + await error;
    }
}
