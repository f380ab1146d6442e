namespace Konsul.Mesh.Server.Features.Rehearsal;

/// <summary>Calls that a change is known to make fail.</summary>
/// <param name="Source">Null for any caller.</param>
/// <param name="Cause">One of the constants; the metric of a rollout's evidence.</param>
/// <param name="Outcome">The end of a sentence that starts with "Of the calls". It names no service and no peer.</param>
internal sealed record Harm(string Datacenter, string? Source, string Destination, string Cause, string Outcome)
{
    /// <summary>A peer loses a service.</summary>
    public const string Export = "export";

    /// <summary>A proxyless app fails the calls that depend on a setting.</summary>
    public const string Proxyless = "proxyless";
}
