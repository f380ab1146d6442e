using System.Collections.Immutable;

namespace Konsul.Mesh.Model.Snapshots;

/// <summary>How the requests to one cluster are spread over its instances.</summary>
public sealed record Balancing
{
    /// <summary>Stands for an unset <see cref="PanicPercent"/> where released programs expect a number.</summary>
    public const int UnsetPanicPercent = 50;

    public static Balancing Default { get; } = new();

    public BalancingAlgorithm Algorithm { get; init; }

    /// <summary>Instances that <see cref="BalancingAlgorithm.LeastRequest"/> compares. Default 2.</summary>
    public int ChoiceCount { get; init; } = 2;

    /// <summary>Points on the ring of <see cref="BalancingAlgorithm.RingHash"/>, at least. Default 1024.</summary>
    public int MinimumRingSize { get; init; } = 1024;

    /// <summary>The same, at most. Default 8388608.</summary>
    public int MaximumRingSize { get; init; } = 8 * 1024 * 1024;

    /// <summary>What of a request is hashed, for the two hashing algorithms. A request of which nothing can be hashed goes to a random instance.</summary>
    public ImmutableArray<HashRule> Hash { get; init; } = [];

    /// <summary>What an instance may have of the mean load, percent, before its keys go on to another one. Default 0: no bound; else from 100.</summary>
    public int HashBalancePercent { get; init; }

    /// <summary>How long a new instance takes to get its full share. Default zero: at once.</summary>
    public TimeSpan SlowStart { get; init; }

    /// <summary>Below this percentage of healthy instances, all are used. Default null: only when none is healthy.</summary>
    public int? PanicPercent { get; init; }

    /// <summary>Whether instances of the proxy's own zone, then region, go first. Default no.</summary>
    public bool PreferNear { get; init; }

    /// <summary>Instances of a very large service that one proxy uses, so that not everybody is connected to everybody. Default 0: all.</summary>
    public int SubsetSize { get; init; }
}
