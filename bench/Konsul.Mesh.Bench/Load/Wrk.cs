using Konsul.Mesh.Bench.Processes;

namespace Konsul.Mesh.Bench.Load;

internal static class Wrk
{
    /// <summary>Requests one address; any error is a failure.</summary>
    public static async Task<WrkResult> RunAsync(
        Uri address, int connections, TimeSpan duration, CancellationToken cancel, params string[] more) =>
        WrkResult.Parse(await ReportAsync([.. more, address.ToString()], connections, duration, cancel));

    /// <summary>Sends the requests of a file in the format of <c>requests.lua</c> to 127.0.0.1, whatever the address's host.</summary>
    /// <param name="errorShare">The share of the requests that must get an error status.</param>
    public static async Task<WrkResult> ReplayAsync(
        Uri address, int connections, TimeSpan duration, string requests, double errorShare, CancellationToken cancel)
    {
        string[] arguments =
            ["--timeout", "30s", "-s", Path.Combine(AppContext.BaseDirectory, "requests.lua"), address.ToString(), requests];
        return WrkResult.Parse(await ReportAsync(arguments, connections, duration, cancel), errorShare, connections);
    }

    /// <summary>Sends the requests that a Lua script creates from its argument.</summary>
    public static async Task<WrkResult> ScriptAsync(
        Uri address, int connections, TimeSpan duration, string script, string argument, CancellationToken cancel) =>
        WrkResult.Parse(await ReportAsync(["-s", script, address.ToString(), argument], connections, duration, cancel));

    /// <summary>One thread, so that the generator takes at most one core from what it measures.</summary>
    private static async Task<string> ReportAsync(string[] more, int connections, TimeSpan duration, CancellationToken cancel)
    {
        string[] arguments = ["-t1", $"-c{connections}", $"-d{(int)duration.TotalSeconds}s", "--latency", .. more];
        var result = await Tool.RunAsync("wrk", arguments, duration + TimeSpan.FromSeconds(20), cancel);
        return result.ExitCode == 0 ? result.Output : throw new BenchException($"wrk failed: {result.Output}{result.Error}");
    }
}
