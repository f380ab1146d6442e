namespace Konsul.Mesh.EndToEnd.Tests.Workloads;

public enum WorkloadProtocol
{
    Http1,
    Http2,
    Grpc,
    WebSocket,
    Tcp,
}

public enum CallKind
{
    /// <summary>A request with a response of a few hundred bytes.</summary>
    Small,

    /// <summary>Over WebSocket and TCP, a download and an upload are both an echo.</summary>
    Download,
    Upload,

    /// <summary>A stream that is nearly idle, and stays open until all the others have been served too.</summary>
    Stream,
}

public enum Arrival
{
    /// <summary>Evenly, over <see cref="Workload.SteadySeconds"/>.</summary>
    Steady,
    Burst,

    /// <summary>The clients connect ten at a time, lose their connections together, and all return at once.</summary>
    Reconnect,

    /// <summary>The clients connect ten at a time and make a small call. Then all use their open connections at once.</summary>
    Wake,

    /// <summary>Three bursts, each as soon as the one before it has ended.</summary>
    Waves,
}

/// <summary>Ordinary traffic, in which every client and app reads promptly. Each client has one connection.</summary>
public sealed record Workload(WorkloadProtocol Protocol, CallKind Kind, int Clients, Arrival Arrival)
{
    private const int KiB = 1024;

    /// <summary>Keeps a drawn workload to a few seconds.</summary>
    private const int MaxBytesPerBurst = 192 * KiB * KiB;

    /// <summary>The concurrent calls on a client's connection. Only HTTP/2 and gRPC have more than one.</summary>
    public int CallsPerClient { get; init; } = 1;

    /// <summary>The size of each download or upload.</summary>
    public int Bytes { get; init; }

    /// <summary>How long the app takes before it responds.</summary>
    public int AppMilliseconds { get; init; }

    /// <summary>How long a steady arrival lasts.</summary>
    public int SteadySeconds { get; init; } = 2;

    /// <summary>Replaces <see cref="AppMilliseconds"/> for the call that is due so many seconds after the first.</summary>
    public Func<double, int>? AppMillisecondsAt { get; init; }

    /// <summary>Draws one from the range that docs/guides/sizing.md promises. Half of the draws are at its edge.</summary>
    public static Workload Draw(Random random, WorkloadRange range)
    {
        var protocol = random.GetItems(Enum.GetValues<WorkloadProtocol>(), 1)[0];
        var kind = random.GetItems(Enum.GetValues<CallKind>(), 1)[0];
        var arrival = random.GetItems(Enum.GetValues<Arrival>(), 1)[0];

        var isTransfer = kind is CallKind.Download or CallKind.Upload;
        var most = isTransfer ? range.Transfers : range.Calls;
        var calls = random.Next(2) == 0 ? most : random.Next(most / 10, most);
        var isMultiplexed = protocol is WorkloadProtocol.Http2 or WorkloadProtocol.Grpc;
        var callsPerClient = isMultiplexed ? random.GetItems([1, 1, 8, 100], 1)[0] : 1;
        var bytes = random.GetItems([16 * KiB, 100 * KiB, KiB * KiB, 4 * KiB * KiB], 1)[0];
        return new Workload(protocol, kind, Math.Max(1, calls / callsPerClient), arrival)
        {
            CallsPerClient = callsPerClient,
            Bytes = isTransfer ? Math.Min(bytes, MaxBytesPerBurst / calls) : 0,
            AppMilliseconds = random.GetItems([0, 0, 50, 1000], 1)[0],
        };
    }
}

/// <summary>The most that a workload has in progress at once.</summary>
/// <param name="Calls">Small calls and streams.</param>
/// <param name="Transfers">Large downloads and uploads.</param>
public sealed record WorkloadRange(int Calls, int Transfers);
