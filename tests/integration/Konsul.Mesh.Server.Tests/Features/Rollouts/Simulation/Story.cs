namespace Konsul.Mesh.Server.Tests.Features.Rollouts.Simulation;

public enum Flaw
{
    None,

    /// <summary>It fails a fifth of its calls.</summary>
    Errors,

    /// <summary>An instance serves 100 calls, and then fails its probe for good.</summary>
    FailsProbe,

    /// <summary>An instance restarts after every 100 calls, too quickly for its probe.</summary>
    Restarts,

    CutsWebSockets,
}

public enum Clients
{
    /// <summary>Meshed callers, whose proxies draw the held instances' share at random.</summary>
    Spread,

    /// <summary>One meshed caller with affinity, whose hash falls into the usual share.</summary>
    StickToNew,

    /// <summary>The same, whose hash misses it.</summary>
    StickToOld,

    /// <summary>A balancer outside the mesh, which dials every instance whose app is ready.</summary>
    Balancer,
}

/// <summary>What happens in a cluster anyway.</summary>
public enum Routine
{
    OldLosesTheServers,
    OldIsAway,
    OldIsEvicted,
    NewIsEvicted,
    ScaleToZeroAndBack,
    DependencyFails,
    ClockJumpsForward,
    ClockJumpsBack,
    ServerRestarts,
}

/// <summary>The deployment of a version, and the routine events that follow it, each after a pause in seconds.</summary>
public sealed record Story(int Seed, Flaw Flaw, Clients Clients, (int Pause, Routine Event)[] Events)
{
    /// <summary>Consecutive seeds go through every pair of a flaw and a kind of clients.</summary>
    public static Story Generate(int seed, bool hasFlaw)
    {
        var random = new Random(seed);
        var clients = Enum.GetValues<Clients>();
        var flaws = Enum.GetValues<Flaw>()[1..];
        var flaw = hasFlaw ? flaws[seed / clients.Length % flaws.Length] : Flaw.None;
        var events = Enum.GetValues<Routine>();
        random.Shuffle(events);
        return new(seed, flaw, clients[seed % clients.Length], [.. events.Take(5).Select(routine => (5 * random.Next(1, 7), routine))]);
    }

    public override string ToString() => $"seed {Seed}, {Flaw}, {Clients}: {string.Join(", ", Events)}";
}
