using Konsul.Mesh.Api.Replication;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>Which datacenter is the primary: the configured one, until a failover is recorded. Thread-safe.</summary>
internal sealed class PrimaryRole(ReplicatedState state, string own, string configured)
{
    private readonly Lock _lock = new();
    private volatile PrimaryClaim _heard = new(configured, 0);

    public string Own => own;

    /// <summary>As the log has it. Replication and the CA follow this one.</summary>
    public PrimaryClaim Recorded => FederationJson.Primary.Read(state.View) ?? new PrimaryClaim(configured, 0);

    /// <summary>
    /// Includes what this server has only heard of, so that a replaced primary stops taking writes even without a leader.
    /// </summary>
    public PrimaryClaim Latest => Recorded is var recorded && _heard.Supersedes(recorded) ? _heard : recorded;

    /// <summary>The datacenter to replicate from; null in the primary.</summary>
    public string? Source => Recorded.Name is var name && name != own ? name : null;

    public void Hear(PrimaryClaim claim)
    {
        lock (_lock)
            _heard = claim.Supersedes(_heard) ? claim : _heard;
    }
}
