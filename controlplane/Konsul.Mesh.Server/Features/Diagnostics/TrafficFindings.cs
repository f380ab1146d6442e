using Konsul.Mesh.Discovery.Diagnosis;
using Konsul.Mesh.Model;
using Konsul.Mesh.Server.Features.Traffic;

namespace Konsul.Mesh.Server.Features.Diagnostics;

/// <summary>What the last minute's reports say about the calls from one service to another.</summary>
/// <param name="isProxyless">Whether the source has proxyless instances.</param>
internal sealed class TrafficFindings(string source, string destination, bool isProxyless)
{
    public Finding Of(TrafficStats seen, UpstreamPath path)
    {
        var (total, flags) = (seen.Requests + seen.Connections, Finding.List(seen.Flags.Keys));
        if (total == 0)
            return Finding.Skipped("No call ended in the last minute.");
        var summary = $"In the last minute {seen.Errors} of {total} calls failed and {seen.Denied} were denied.";
        if (seen.Flags.GetValueOrDefault("UF") >= total && path.Clusters.FirstOrDefault(c => c.Peer.Length > 0) is { } import)
            return Finding.Error($"{summary} None could connect.", $"Check the mesh gateways of {import.Peer}, and the path to them.");
        var refused = seen.Denied + seen.Flags.GetValueOrDefault("RL");
        if (seen.SuccessRate is null or >= 0.99 && refused <= 0.01 * total)
            return Finding.Ok(summary);

        // Only proxies measure latency.
        if (isProxyless && seen.Latency.IndexOfAnyExcept(0d) < 0)
        {
            return Finding.Warning(
                $"{summary} {source} is proxyless, and counts every status but OK as a failure, also a denial.",
                $"Look for the statuses in the log of {source}.");
        }

        return Finding.Warning(
            flags.Length > 0 ? $"{summary} Response flags: {flags}."
            : seen.Errors > 0 ? $"{summary} The errors came from the app, not from a proxy."
            : summary,
            PeeredName.IsPeered(source) || isProxyless
                ? $"Run `konsulctl tap {destination} --from {source}` to see the requests."
                : $"Run `konsulctl tap {source} --to {destination}` to see the requests.");
    }
}
