using Konsul.Mesh.Model;

namespace Konsul.Mesh.Proxy.Core.LoadBalancing;

/// <summary>What one pick chooses from, and all that it may go by. Lives no longer than the pick.</summary>
internal readonly ref struct Candidates()
{
    public required ReadOnlySpan<EndpointLoad> Loads { get; init; }

    /// <summary>Those that the request has used up.</summary>
    public ReadOnlySpan<EndpointLoad?> Tried { get; init; }

    /// <summary>The timestamp of the pick.</summary>
    public required long Now { get; init; }

    public required IRandom Random { get; init; }

    /// <summary>Of what the request is to be told apart by; null when there is no such thing.</summary>
    public ulong? Hash { get; init; }

    /// <summary>Too few are fit: those put out count like the others.</summary>
    public bool Panic { get; init; }

    /// <summary>Whether outlier detection is overruled, because no other endpoint can be reached.</summary>
    public bool AllowsEjected { get; init; }

    /// <summary>Whether the body may exceed the retry buffer, so that a refusal would fail the request.</summary>
    public bool IsUnreplayable { get; init; }

    /// <summary>The worst that an endpoint may be suspected of.</summary>
    public Suspicion Tolerated { get; init; } = Suspicion.Slow;

    /// <summary>How long newcomers take to get their full share, timestamp units; 0 for at once.</summary>
    public double SlowStart { get; init; }

    /// <summary>Requests under way to the whole cluster.</summary>
    public int Pending { get; init; }

    public int Count => Loads.Length;

    /// <summary>Whether the endpoint may get this request.</summary>
    public bool Allows(int at) =>
        (Loads[at].IsIn(Panic) || (AllowsEjected && !Loads[at].Exclusion.HasFlag(ExclusionReason.Unhealthy)))
        && Loads[at].SuspicionAt(Now, isRetry: !Tried.IsEmpty) <= Tolerated && !IsTried(at)
        && !(IsUnreplayable && Loads[at].IsRefusing && Tolerated < Suspicion.FailedBefore);

    /// <summary>The same, but newcomers are passed over as often as they are new.</summary>
    public bool Takes(int at) => Allows(at) && (SlowStart == 0 || Random.NextDouble() < Loads[at].Growth(Now, SlowStart));

    public bool IsGrowing(int at) => SlowStart > 0 && Loads[at].Growth(Now, SlowStart) < 1;

    /// <summary>Looks through all of them, from a random one on.</summary>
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
