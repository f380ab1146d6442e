namespace Konsul.Mesh.Simulation.Faults;

/// <summary>Plans with one kind of fault, for states that random plans rarely reach.</summary>
internal static class FocusedPlans
{
    private static readonly FaultPlan Busy = new() { Clients = 4, ThinkMilliseconds = 3, OperationsPerClient = 60, FaultMilliseconds = 3000, ElectionTicks = 10, HeartbeatTicks = 2 };

    /// <summary>Membership changes with almost no writes, which would persist the commit index as a side effect.</summary>
    public static FaultPlan Removals { get; } = new()
    {
        Clients = 1,
        ThinkMilliseconds = 500,
        OperationsPerClient = 5,
        ElectionTicks = 10,
        HeartbeatTicks = 2,
        FaultMilliseconds = 8000,
        ChangeEvery = 120,
        KillEvery = 900,
    };

    /// <summary>Leader changes with many proposals in flight.</summary>
    public static FaultPlan Deposals { get; } = Busy with { PartitionEvery = 150, TransferEvery = 150, MaxDelayMicroseconds = 20_000, ForwardLoss = 0.2, DelaySpike = 0.05 };

    /// <summary>Power fails in the middle of writes.</summary>
    public static FaultPlan TornWrites { get; } = Busy with { Keys = 4, OperationsPerClient = 30, CrashInOperationEvery = 100, PowerCutEvery = 200, MaxSyncMicroseconds = 10_000 };

    /// <summary>Entries are replaced while the disk is slow, so writes from two leaders queue together.</summary>
    public static FaultPlan SlowDisks { get; } = Deposals with { DiskStall = 0.05, MaxSyncMicroseconds = 20_000 };

    /// <summary>Elections with stalled disks, and power cuts before the writes complete.</summary>
    public static FaultPlan SlowElections { get; } = Busy with
    {
        ThinkMilliseconds = 20,
        DiskStall = 0.05,
        KillEvery = 250,
        PowerCutEvery = 120,
        TransferEvery = 100,
        MaxSyncMicroseconds = 50_000,
    };

    /// <summary>Servers take snapshots at different indexes and fall behind.</summary>
    public static FaultPlan Snapshots { get; } = Busy with
    {
        SnapshotEvery = 7,
        TrailingEntries = 0,
        PowerCutEvery = 250,
        PauseEvery = 250,
        ChunkBytes = 40,
        Drop = 0.05,
        TightWindows = true,
    };

    /// <summary>Nothing goes wrong, but leadership moves. Fast disks and a fast network, so that only the protocol's own waits take long.</summary>
    public static FaultPlan Transfers { get; } = new()
    {
        Clients = 4,
        ThinkMilliseconds = 1,
        OperationsPerClient = 500,
        FaultMilliseconds = 3000,
        MaxDelayMicroseconds = 300,
        MaxSyncMicroseconds = 1000,
        TransferEvery = 100,
    };

    /// <summary>A minute in which every third message is lost and the others take up to 200 ms.</summary>
    public static FaultPlan LossyLinks { get; } = new()
    {
        ThinkMilliseconds = 500,
        OperationsPerClient = 60,
        FaultMilliseconds = 60_000,
        Drop = 0.3,
        ForwardLoss = 0.3,
        MaxDelayMicroseconds = 200_000,
    };

    /// <summary>One leader after another cannot store or apply, while clients keep writing through every server.</summary>
    public static FaultPlan FrozenLeaders { get; } = new()
    {
        Clients = 5,
        ThinkMilliseconds = 200,
        OperationsPerClient = 150,
        FaultMilliseconds = 30_000,
        FreezeEvery = 1000,
    };

    /// <summary>Followers lose what they have acknowledged, and the leader is often cut off just when they have learned of it.</summary>
    public static FaultPlan RestoredDisks { get; } = Busy with
    {
        ThinkMilliseconds = 20,
        OperationsPerClient = 100,
        FaultMilliseconds = 6000,
        RestoreEvery = 150,
        KillEvery = 1500,
        TransferEvery = 1500,
        SnapshotEvery = 40,
        TrailingEntries = 5,
        Duplicate = 0.05,
        Reorder = true,
    };

    /// <summary>One server after another is destroyed or cut off, and replaced. Those that were cut off return.</summary>
    public static FaultPlan Replacements { get; } = new()
    {
        ThinkMilliseconds = 2000,
        OperationsPerClient = 60,
        FaultMilliseconds = 90_000,
        ReplacesServers = true,
        KillEvery = 15_000,
        TransferEvery = 15_000,
        SnapshotEvery = 40,
        Drop = 0.01,
    };

    public static FaultPlan? Find(string name) => name switch
    {
        nameof(Removals) => Removals,
        nameof(Deposals) => Deposals,
        nameof(TornWrites) => TornWrites,
        nameof(SlowDisks) => SlowDisks,
        nameof(SlowElections) => SlowElections,
        nameof(Snapshots) => Snapshots,
        nameof(Transfers) => Transfers,
        nameof(LossyLinks) => LossyLinks,
        nameof(FrozenLeaders) => FrozenLeaders,
        nameof(RestoredDisks) => RestoredDisks,
        nameof(Replacements) => Replacements,
        _ => null,
    };
}
