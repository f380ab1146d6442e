namespace Konsul.Mesh.Proxy.Core.LoadBalancing;

/// <summary>How good a choice an endpoint is for a call. Eligibility counts before suspicion, and lower is better.</summary>
internal readonly record struct Rank(Eligibility Eligibility, Suspicion Suspicion)
{
    /// <summary>The worst rank among which the load balancer still chooses freely.</summary>
    public static Rank Usual => new(Eligibility.Eligible, Suspicion.Slow);

    /// <summary>The next worse one.</summary>
    public Rank Next => Suspicion < Suspicion.Unreachable ? new(Eligibility, Suspicion + 1) : new(Eligibility + 1, Suspicion.Slow);

    public bool IsWorseThan(Rank other) => Eligibility != other.Eligibility ? Eligibility > other.Eligibility : Suspicion > other.Suspicion;
}
