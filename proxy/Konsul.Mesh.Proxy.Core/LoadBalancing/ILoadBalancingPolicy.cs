namespace Konsul.Mesh.Proxy.Core.LoadBalancing;

/// <summary>Picks one of the endpoints that the policy was built for. Thread-safe, lock-free and allocation-free.</summary>
internal interface ILoadBalancingPolicy
{
    /// <param name="from">The endpoints that the policy was made for, in the same order; never empty.</param>
    /// <returns>An index, or -1 when a few tries met nothing fit: the caller then looks through all.</returns>
    int Pick(in Candidates from);
}
