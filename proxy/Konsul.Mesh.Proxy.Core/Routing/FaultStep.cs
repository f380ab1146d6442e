using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Proxy.Core.Routing;

/// <summary>Fault injection: delays or aborts an exact percentage of a rule's requests.</summary>
internal sealed class FaultStep(ServiceRouteFault fault)
{
    private readonly WeylSequence _delays = new(WeylSequence.Delay);
    private readonly WeylSequence _aborts = new(WeylSequence.Abort);

    /// <summary>The delay to inject into the next request; null for none.</summary>
    public TimeSpan? NextDelay() => _delays.Takes(fault.DelayPercent) ? fault.Delay : null;

    /// <summary>The status with which to abort the next request; null for none.</summary>
    public int? NextAbort() => _aborts.Takes(fault.AbortPercent) ? fault.AbortStatus : null;
}
