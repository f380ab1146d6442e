using Konsul.Mesh.Server.Features.Traffic;

namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>Finds callers that do not speak HTTP to a service that is declared to. Both check and explain report these.</summary>
internal static class ProtocolFindings
{
    private const string ProtocolErrorFlag = "DPE";

    /// <returns>Null unless most of the calls could not be parsed.</returns>
    public static Finding? Mismatch(string source, string destination, TrafficStats calls)
    {
        // The flag also marks requests that were understood and then rejected, which count as client errors instead.
        var unparsable = Math.Min((long)calls.Flags.GetValueOrDefault(ProtocolErrorFlag), calls.Errors);
        if (unparsable <= calls.Requests / 2)
            return null;

        return Finding.Error(
            $"{unparsable} of {calls.Requests} recent calls from {source} to {destination} were not HTTP, which the proxies expect.",
            $"If {destination} speaks another protocol, set Protocol to tcp in its service-defaults entry.");
    }
}
