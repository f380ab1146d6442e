using Konsul.Mesh.Model;

namespace Konsul.Mesh.Proxy.Core.LoadBalancing;

/// <summary>The endpoints and inputs of one load balancing pick.</summary>
internal readonly ref struct Candidates()
{
    public required ReadOnlySpan<EndpointLoad> Loads { get; init; }

    /// <summary>The endpoints that the request has already tried.</summary>
    public ReadOnlySpan<EndpointLoad?> Tried { get; init; }

    /// <summary>The timestamp of the pick.</summary>
    public required long Now { get; init; }

    public required IRandom Random { get; init; }

    /// <summary>The request's hash; null if it has none.</summary>
    public ulong? Hash { get; init; }

    /// <summary>What the cluster's panic mode makes of its ejected and unhealthy endpoints.</summary>
    public Eligibility Excluded { get; init; } = Eligibility.Never;

    /// <summary>Whether the last attempt could not connect.</summary>
    public bool FollowsConnectFailure => Tried is [.., { Health.ConnectFailures: > 0 }];

    /// <summary>Whether the body may exceed the retry buffer, so that a refusal would fail the request.</summary>
    public bool IsUnreplayable { get; init; }

    /// <summary>The worst rank that may be picked.</summary>
    public Rank Tolerated { get; init; } = Rank.Usual;

    /// <summary>The slow start window in timestamp units; 0 disables it.</summary>
    public double SlowStart { get; init; }

    /// <summary>The cluster's active requests.</summary>
    public int Pending { get; init; }

    public int Count => Loads.Length;

    /// <summary>Whether the endpoint may get this request.</summary>
    public bool Allows(int at) => !Loads[at].Health.RankFor(this).IsWorseThan(Tolerated) && !IsTried(at);

    /// <summary>The best rank among the endpoints that the request has not tried, or <paramref name="best"/> if that is better.</summary>
    public Rank BestRank(Rank best)
    {
        for (var at = 0; at < Loads.Length; at++)
        {
            var rank = Loads[at].Health.RankFor(this);
            best = best.IsWorseThan(rank) && !IsTried(at) ? rank : best;
        }

        return best;
    }

    /// <summary>Whether the endpoint is eligible and, during slow start, passes a random draw weighted by its ramp-up.</summary>
    public bool Takes(int at) => Allows(at) && (SlowStart == 0 || Random.NextDouble() < Loads[at].SlowStartFactor(Now, SlowStart));

    public bool IsInSlowStart(int at) => SlowStart > 0 && Loads[at].SlowStartFactor(Now, SlowStart) < 1;

    /// <summary>Scans for an eligible endpoint from a random index.</summary>
    /// <returns>-1 when there is none.</returns>
    public int Search()
    {
        var start = Loads.IsEmpty ? 0 : Random.Next(Loads.Length);
        for (var i = 0; i < Loads.Length; i++)
        {
            var at = (start + i) % Loads.Length;
            if (Allows(at))
            {
                return at;
            }
        }

        return -1;
    }

    private bool IsTried(int at)
    {
        foreach (var tried in Tried)
        {
            if (ReferenceEquals(tried, Loads[at]))
            {
                return true;
            }
        }

        return false;
    }
}
