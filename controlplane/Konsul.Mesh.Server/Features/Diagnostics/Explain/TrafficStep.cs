using Konsul.Mesh.Server.Features.Diagnostics.Findings;
using Konsul.Mesh.Server.Features.Traffic;

namespace Konsul.Mesh.Server.Features.Diagnostics.Explain;

/// <summary>Step 7: how the real calls of the last minute ended. It finds what no setting shows, such as an app that fails.</summary>
internal sealed class TrafficStep(ResolvedCall call, RoutedCall routed)
{
    public const string Name = "traffic";

    private const string ConnectFailedFlag = "UF";
    private const string RateLimitedFlag = "RL";
    private const double HealthySuccessRate = 0.99;
    private const double HealthyRefusedShare = 0.01;

    /// <param name="sustained">What <see cref="CallFindings"/> says of these calls; null if they do not keep failing.</param>
    public Finding Explain(ObservedCalls observed, Finding? sustained = null)
    {
        if (routed.Hops.Count == 0)
            return RoutedCall.NotForwarded;

        var calls = observed.All;
        var total = calls.Requests + calls.Connections;
        if (total == 0 && calls.Turns?.ToTurnStats() is { Count: > 0 } turns)
            return Finding.Ok($"In the last minute the open connections took {turns.Count} turns.");
        if (total == 0)
            return Finding.Skipped("No call ended in the last minute.");

        // The cause may have been repaired during that minute.
        if (ProtocolFindings.Mismatch(call.Source, call.Destination, calls) is { } mismatch)
            return mismatch with { Status = Outcome.Warning };

        var summary = $"In the last minute {calls.Errors} of {total} calls failed and {calls.Denied} were denied.";
        if (calls.Abandoned > 0)
            summary += $" In {calls.Abandoned} of the others, the caller gave up before the response.";
        var noneConnected = calls.Flags.GetValueOrDefault(ConnectFailedFlag) >= total;
        if (noneConnected && routed.Hops.Find(hop => hop.IsAtPeer)?.Target.Peer is { } peer)
            return Finding.Error($"{summary} None could connect.", $"Check the mesh gateways of {peer}, and the path to them.");

        if (sustained is { Status: Outcome.Error })
            return sustained with { Details = [.. sustained.Details, HowToSeeRequests()] };

        var refused = calls.Denied + calls.Flags.GetValueOrDefault(RateLimitedFlag);
        var fewFailed = calls.CompletionRate is null or >= HealthySuccessRate;
        if (fewFailed && refused <= HealthyRefusedShare * total)
            return Finding.Ok(summary);

        // Only proxies measure latency, so without any the counts are the proxyless client's own.
        var hasLatency = calls.Latency.IndexOfAnyExcept(0d) >= 0;
        if (call.IsProxyless && !hasLatency)
        {
            return Finding.Warning(
                $"{summary} {call.Source} is proxyless, and counts every status but OK as a failure, also a denial.",
                $"Look for the statuses in the log of {call.Source}.");
        }

        return Finding.Warning(WithCause(summary, calls), HowToSeeRequests());
    }

    private static string WithCause(string summary, TrafficStats calls)
    {
        var flags = Finding.List(calls.Flags.Keys);
        if (flags.Length > 0)
            return $"{summary} Response flags: {flags}.";
        return calls.Errors > 0 ? $"{summary} The errors came from the app, not from a proxy." : summary;
    }

    private string HowToSeeRequests()
    {
        var hasLocalProxy = call.SourcePeer.Length == 0 && !call.IsProxyless;
        return hasLocalProxy
            ? $"Run `konsulctl tap {call.Source} --to {call.Destination}` to see the requests."
            : $"Run `konsulctl tap {call.Destination} --from {call.Source}` to see the requests.";
    }
}
