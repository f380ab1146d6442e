namespace Konsul.Mesh.Proxy.Core.LoadBalancing;

/// <summary>One way to choose among the endpoints it was made for. Any number of threads; takes no lock and allocates nothing.</summary>
internal interface ILoadBalancingPolicy
{
    /// <param name="from">The endpoints that the policy was made for, in the same order; never empty.</param>
    /// <returns>An index, or -1 when a few tries met nothing fit: the caller then looks through all.</returns>
    int Pick(in Candidates from);
}
