using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.Harness;

/// <summary>
/// Runs a script through a pair of sidecars on the general path and a pair on the fast path. The client, the app, the counters and the
/// access logs must see the same, and nothing may leave the fast path unless the script says so.
/// </summary>
internal static class LaneComparison
{
    private static readonly (Lane Source, Lane Destination)[] Pairs =
        [(Lane.Pipeline, Lane.Pipeline), (Lane.Fast, Lane.Fast), (Lane.Fast, Lane.Pipeline), (Lane.Pipeline, Lane.Fast)];

    private static bool IsLongRun => Environment.GetEnvironmentVariable("KONSUL_FUZZ") is not null;

    public static async Task RunAsync(LaneSetup setup, Func<LaneRun, Task> script)
    {
        using var certs = new CertFactory();
        List<LaneRun> runs = [];
        try
        {
            foreach (var (source, destination) in !setup.PlaysPeer && (setup.MixesPaths || IsLongRun) ? Pairs : Pairs[..2])
            {
                runs.Add(await LaneRun.StartAsync(certs, setup, source, destination));
            }

            var transcripts = await Task.WhenAll(runs.Select(run => PlayAsync(run, script)));

            AssertNone(Differences(runs, transcripts));
            await Eventually.HoldsAsync("the sidecars record the same", () => Task.FromResult(
                runs.Select(r => r.Unsettled() is { } state ? $"{r}: {state}" : null).FirstOrDefault(s => s is not null)
                ?? Join(Differences(runs, [.. runs.Select(r => r.Telemetry())]))));
            AssertNone(runs.SelectMany(run => run.UnexpectedFallbacks().Select(f => $"{run}: {f}")));
        }
        finally
        {
            await Task.WhenAll(runs.Select(r => r.DisposeAsync().AsTask()));
        }
    }

    private static async Task<List<string>> PlayAsync(LaneRun run, Func<LaneRun, Task> script)
    {
        try
        {
            await script(run);
            return await run.TranscriptAsync();
        }
        catch (Exception e)
        {
            throw new InvalidOperationException(run.Describe(), e);
        }
    }

    /// <summary>The lines by which each run differs from the first.</summary>
    private static IEnumerable<string> Differences(List<LaneRun> runs, List<string>[] results) =>
        from other in runs.Zip(results).Skip(1)
        let lines = results[0].Except(other.Second).Select(l => $"- {l}").Concat(other.Second.Except(results[0]).Select(l => $"+ {l}"))
        where !results[0].SequenceEqual(other.Second)
        select $"{runs[0]} (-) and {other.First} (+):\n{string.Join('\n', lines.OrderBy(l => l[2..Math.Min(l.Length, 12)]).Take(40))}";

    private static string? Join(IEnumerable<string> problems) => string.Join("\n\n", problems) is { Length: > 0 } text ? text : null;

    private static void AssertNone(IEnumerable<string> problems)
    {
        if (Join(problems) is { } text)
        {
            Assert.Fail(text);
        }
    }
}
