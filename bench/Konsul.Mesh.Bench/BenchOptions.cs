using System.Globalization;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Workloads;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench;

/// <summary>Benchmark settings. They come from the environment, so that <c>make bench ROUNDS=1</c> works.</summary>
public sealed record BenchOptions
{
    public static readonly IReadOnlyList<string> AllPairs =
    [
        "konsul", "haproxy-tuned", "haproxy3-tuned", "haproxy-h2", "konsul-rules", "konsul-pipeline", "haproxy-h1", "nginx-h1", "caddy-h2",
        "yarp-h2", "traefik", KonsulPair.NameUnlimited, KonsulPair.NameOnSocket,
    ];

    /// <summary>How often each pair is measured under each load; the pairs alternate within a round.</summary>
    public int Rounds { get; init; } = 3;

    /// <summary>Unmeasured load before each round of a pair.</summary>
    public TimeSpan Warmup { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The same for konsul, whose code is compiled while it warms up.</summary>
    public TimeSpan KonsulWarmup { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Measured time per load.</summary>
    public TimeSpan Duration { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How often each change is made when its time to effect is measured.</summary>
    public int Changes { get; init; } = 10;

    /// <summary>How many times the leader is stopped with each signal.</summary>
    public int Kills { get; init; } = 50;

    /// <summary>The signals that stop the leader.</summary>
    public IReadOnlyList<string> Signals { get; init; } = ["KILL", "TERM"];

    /// <summary>The large state: keys, and bytes of each value.</summary>
    public int Keys { get; init; } = 1_000_000;

    public int ValueBytes { get; init; } = 1000;

    /// <summary>The selected parts of the cluster benchmark.</summary>
    public IReadOnlyList<string> Parts { get; init; } =
        ["footprint", "comparison", "failover", "followers", "transfer", "capacity", "state"];

    public IReadOnlyList<string> Pairs { get; init; } =
        ["konsul", "haproxy-tuned", "haproxy3-tuned", "konsul-pipeline", "traefik", KonsulPair.NameUnlimited, KonsulPair.NameOnSocket];

    /// <summary>Whether <c>PAIRS</c> is set.</summary>
    public bool HasNamedPairs { get; init; }

    internal IReadOnlyList<Workload> Loads { get; init; } = [];

    /// <summary>The selected <see cref="BenchRunner.GoalParts"/>.</summary>
    public IReadOnlyList<string> GoalParts { get; init; } = [];

    /// <summary>Folder for CPU profiles of the pairs; empty for none.</summary>
    public string ProfileFolder { get; init; } = "";

    /// <summary>Folder for Callgrind's profiles. Unless it is empty, the loads are counted instead of timed.</summary>
    public string CountFolder { get; init; } = "";

    /// <summary>The number of catalog instances, and of blocking queries, on one server.</summary>
    public int Instances { get; init; } = 10_000;

    public int Watchers { get; init; } = 10_000;

    /// <summary>The simulated sidecars of the parts <c>services</c> and <c>sidecars</c>.</summary>
    public (int Small, int Large) Sidecars { get; init; } = (500, 10_000);

    /// <summary>Idle connections to a sidecar.</summary>
    public int Connections { get; init; } = 10_000;

    /// <summary>The memory limit of each sidecar in the parts that set one.</summary>
    public int MemoryMebibytes { get; init; } = ProxyLimits.SidecarMebibytes;

    /// <summary>How long the edge agent runs.</summary>
    public int Minutes { get; init; } = 20;

    /// <summary>The size of each transfer that is read slowly.</summary>
    public int TransferMebibytes { get; init; } = 4;

    /// <summary>Only the three servers.</summary>
    public bool RunCluster { get; init; }

    /// <summary>Only restoring a state, in this process.</summary>
    public bool RunRestore { get; init; }

    /// <summary>Only one server and its clients.</summary>
    public bool RunControl { get; init; }

    /// <summary>Only a pair of sidecars: latency, faults, size.</summary>
    public bool RunSidecar { get; init; }

    /// <summary>Only three datacenters behind mesh gateways.</summary>
    public bool RunWan { get; init; }

    public bool RunProxyless { get; init; }

    public bool RunLibrary { get; init; }

    public bool RunRollout { get; init; }

    /// <summary>The selected server or sidecar parts; empty for all.</summary>
    public IReadOnlyList<string> NamedParts { get; init; } = [];

    public bool RunFigures { get; init; }

    /// <summary>Folder with konsul-server and konsul-proxy.</summary>
    public string KonsulBin { get; init; } = "dist/bin";

    /// <summary>Folder with another build, to compare with; empty for none.</summary>
    public string Before { get; init; } = "";

    public string ResultsFolder { get; init; } = "bench/results";

    /// <summary>Folders in which peers are looked for.</summary>
    public IReadOnlyList<string> SearchPath { get; init; } = [];

    public bool HasProgram(string name) => SearchPath.Any(folder => File.Exists(Path.Combine(folder, name)));

    internal bool Measures(string pair, Workload load) => HasNamedPairs || pair switch
    {
        "konsul-pipeline" => load.IncludesPipeline,
        KonsulPair.NameUnlimited => load.Name is "get" or "upload-32KB" or "upload-256KB" or "download-1MB",
        KonsulPair.NameOnSocket => load.Name == "get",
        "traefik" => load.Topology == Topology.Ingress,
        _ => true,
    };

    public static BenchOptions Read(IReadOnlyList<string> arguments, Func<string, string?> environment)
    {
        var what = arguments.Count == 0 ? "pairs" : arguments[0];
        if (arguments.Count > 1 || what is not
            ("all" or "pairs" or "figures" or "cluster" or "control" or "restore" or "sidecar" or "proxyless" or "rollout" or "wan"
                or "library"))
        {
            throw new BenchException("usage: bench [all|pairs|figures|cluster|control|restore|sidecar|proxyless|rollout|wan|library]", 64);
        }

        // Pairs are compared in many short rounds, because a ratio is only as good as its two samples are close in time.
        var defaults = what switch
        {
            "all" or "pairs" => new BenchOptions { Rounds = 5, Duration = TimeSpan.FromSeconds(2), Warmup = TimeSpan.FromSeconds(1) },
            "proxyless" => new BenchOptions { Rounds = 15, Duration = TimeSpan.FromSeconds(1), Warmup = TimeSpan.FromSeconds(4) },
            "library" => new BenchOptions { Rounds = 9, Duration = TimeSpan.FromSeconds(1), Warmup = TimeSpan.FromSeconds(20) },
            "rollout" => new BenchOptions { Rounds = 5, Warmup = TimeSpan.FromSeconds(30) },
            _ => new BenchOptions(),
        };
        var pairs = Names("PAIRS") ?? [.. defaults.Pairs];
        if (pairs.FirstOrDefault(p => !AllPairs.Contains(p)) is { } unknown)
        {
            throw new BenchException($"unknown pair '{unknown}' in PAIRS; valid pairs are {string.Join(", ", AllPairs)}", 64);
        }

        var loads = what == "figures" ? [] : Names("LOADS")
            ?? [.. WorkloadCatalog.Default.Select(l => l.Name), .. BenchRunner.GoalParts.Keys.Where(_ => pairs.Contains("konsul"))];
        string[] validLoads = [.. WorkloadCatalog.All.Select(l => l.Name), .. BenchRunner.GoalParts.Keys];
        if (loads.Except(validLoads).FirstOrDefault() is { } unknownLoad)
        {
            throw new BenchException($"unknown load '{unknownLoad}' in LOADS; valid loads are {string.Join(", ", validLoads)}", 64);
        }

        var signals = Names("SIGNALS") ?? defaults.Signals;
        if (signals.Except(defaults.Signals).FirstOrDefault() is { } unknownSignal)
        {
            throw new BenchException($"unknown signal '{unknownSignal}' in SIGNALS; valid signals are KILL, TERM", 64);
        }

        var before = environment("BEFORE") ?? "";
        if (before.Length > 0 && pairs.Contains("konsul"))
        {
            pairs = [.. pairs, KonsulPair.NameBefore];
        }

        var warmup = Seconds("WARMUP", defaults.Warmup);
        return defaults with
        {
            Rounds = Whole("ROUNDS", defaults.Rounds),
            Warmup = warmup,
            KonsulWarmup = Seconds("KONSUL_WARMUP", environment("WARMUP") is { Length: > 0 } ? 2 * warmup : defaults.KonsulWarmup),
            Duration = Seconds("DURATION", defaults.Duration),
            Changes = Whole("CHANGES", defaults.Changes),
            Kills = Whole("KILLS", defaults.Kills),
            Signals = signals,
            Keys = Whole("KEYS", defaults.Keys, 100_000_000),
            ValueBytes = Whole("VALUE_BYTES", defaults.ValueBytes, 256 * 1024),
            Parts = environment("PARTS") is { Length: > 0 } parts ? parts.Split([',', ' '], StringSplitOptions.RemoveEmptyEntries) : defaults.Parts,
            RunRestore = what == "restore",
            Before = before,
            Instances = Whole("INSTANCES", defaults.Instances, 1_000_000),
            Watchers = Whole("WATCHERS", defaults.Watchers, 50_000),
            Sidecars = (Whole("FEW_SIDECARS", defaults.Sidecars.Small, 10_000), Whole("SIDECARS", defaults.Sidecars.Large, 10_000)),
            Connections = Whole("CONNECTIONS", defaults.Connections, 15_000),
            MemoryMebibytes = Whole("MEMORY_MIB", defaults.MemoryMebibytes, 65_536),
            Minutes = Whole("MINUTES", defaults.Minutes),
            TransferMebibytes = Whole("TRANSFER_MIB", defaults.TransferMebibytes),
            RunCluster = what == "cluster",
            RunControl = what == "control",
            RunSidecar = what == "sidecar",
            RunProxyless = what == "proxyless",
            RunLibrary = what == "library",
            RunRollout = what == "rollout",
            RunWan = what == "wan",
            NamedParts = environment("PARTS")?.Split([',', ' '], StringSplitOptions.RemoveEmptyEntries) ?? [],
            Pairs = pairs,
            HasNamedPairs = Names("PAIRS") is not null,
            Loads = [.. loads.SelectMany(name => WorkloadCatalog.All.Where(l => l.Name == name))],
            GoalParts = [.. loads.Where(BenchRunner.GoalParts.ContainsKey)],
            ProfileFolder = environment("PROFILE") ?? "",
            CountFolder = environment("COUNT") ?? "",
            RunFigures = what == "figures" || (what == "all" && pairs.Contains("konsul")),
            KonsulBin = environment("KONSUL_BIN") is { Length: > 0 } bin ? bin : defaults.KonsulBin,
            ResultsFolder = environment("RESULTS") is { Length: > 0 } results ? results : defaults.ResultsFolder,
            SearchPath = (environment("PATH") ?? "").Split(':', StringSplitOptions.RemoveEmptyEntries),
        };

        string[]? Names(string name) =>
            environment(name) is { Length: > 0 } text ? [.. text.Split([',', ' '], StringSplitOptions.RemoveEmptyEntries).Distinct()] : null;

        int Whole(string name, int fallback, int most = 1000) => environment(name) is not { Length: > 0 } text ? fallback
            : int.TryParse(text, CultureInfo.InvariantCulture, out var value) && value >= 1 && value <= most ? value
            : throw new BenchException($"{name} must be an integer between 1 and {most}, got '{text}'", 64);

        TimeSpan Seconds(string name, TimeSpan fallback) => TimeSpan.FromSeconds(Whole(name, (int)fallback.TotalSeconds));
    }
}
