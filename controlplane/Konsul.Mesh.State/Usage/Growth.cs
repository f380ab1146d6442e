namespace Konsul.Mesh.State.Usage;

/// <summary>What a command adds to <see cref="StateUsage.Live"/>.</summary>
/// <param name="Bytes">Negative if it frees more than it adds.</param>
/// <param name="Consumer">The one that grows the most.</param>
public readonly record struct Growth(long Bytes, Consumer Consumer)
{
    internal static Growth Of(Dictionary<Consumer, long> changes)
    {
        var (total, largest, consumer) = (0L, 0L, new Consumer(RecordKind.System));
        foreach (var (candidate, change) in changes)
        {
            if (candidate.Kind == RecordKind.History)
                continue;
            total += change;
            if (change > largest)
                (largest, consumer) = (change, candidate);
        }

        return new(total, consumer);
    }
}
