namespace Konsul.Mesh.EndToEnd.Tests.Soak;

/// <param name="Name">Its kind, and then what was drawn for it.</param>
/// <param name="Claims">The units and resources that no other fault of the same round may use.</param>
/// <param name="RunAsync">Injects the fault, and undoes it after the given time.</param>
internal sealed record Fault(string Name, string[] Claims, Func<TimeSpan, Task> RunAsync)
{
    /// <summary>Claimed by a fault that impairs an api instance, so that the other one stays healthy and reachable.</summary>
    public const string Instance = "instance";

    public const string Network = "network";

    /// <summary>Claimed by a fault that delays or undoes all writes. The time to enforce a deny is then not judged.</summary>
    public const string Timing = "timing";

    /// <summary>It leaves no working caller or no reachable instance. Calls may fail, so it shares its round with no other fault.</summary>
    public bool IsOutage { get; init; }

    /// <summary>It must outlast sessions and the reaping of instances.</summary>
    public bool IsLong { get; init; }

    /// <summary>How long it must last to have its effect.</summary>
    public int MinSeconds { get; init; }

    /// <summary>What konsulctl check must mention while it lasts; null if it harms nothing that an operator needs to know of.</summary>
    public Func<string>? Component { get; init; }

    public string Kind => Name.Split(' ')[0];

    public bool CanOverlap(Fault other) => !IsOutage && !other.IsOutage && !Claims.Intersect(other.Claims).Any();

    public static Fault Hold(string name, string[] claims, Func<Task> inject, Func<Task> undo) => new(name, claims, async duration =>
    {
        await inject();
        await Task.Delay(duration);
        await undo();
    });
}
