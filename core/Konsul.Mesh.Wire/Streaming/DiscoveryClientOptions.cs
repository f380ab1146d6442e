using Grpc.Core;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Wire.Caching;
using Konsul.Mesh.Wire.Directories;
using Konsul.Mesh.Wire.Footprints;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Wire.Streaming;

public sealed record DiscoveryClientOptions
{
    public required ProxyNode Node { get; init; }

    /// <summary>host:port of each server; tried in turn, in a random order.</summary>
    public required IReadOnlyList<string> Servers { get; init; }

    /// <summary>The invoker for a server; called before every stream, so it should hand out the same one.</summary>
    public required Func<string, CallInvoker> Dial { get; init; }

    /// <summary>Applies a snapshot and returns null or an error. Called serially and in order; the ACK waits for it.</summary>
    public required Func<ProxySnapshot, ValueTask<string?>> Apply { get; init; }

    /// <summary>
    /// Asks for a transparent proxy's services as a directory. A snapshot then has only those that were loaded through
    /// <see cref="DiscoveryClient.Services"/>.
    /// </summary>
    public bool UsesDirectory { get; init; }

    /// <summary>Set where one process runs many clients.</summary>
    public ShardPool? Shards { get; init; }

    /// <summary>An update that would exceed it is rejected before it is decoded.</summary>
    public ConfigurationBudget Budget { get; init; } = ConfigurationBudget.Unlimited;

    /// <summary>Called for each rejected response, for metrics.</summary>
    public Action<ResourceType>? Refused { get; init; }

    /// <summary>The settings that the proxy cannot use. Polled every second; the server gets each change.</summary>
    public Func<IEnumerable<SettingError>>? SettingErrors { get; init; }

    /// <summary>Sent with every stream: the token.</summary>
    public Func<Metadata>? Headers { get; init; }

    /// <summary>Null: nothing is kept on disk.</summary>
    public SnapshotCache? Cache { get; init; }

    /// <summary>Takes the error of each write to <see cref="Cache"/>, or null.</summary>
    public Action<string?> CacheWritten { get; init; } = static _ => { };

    /// <summary>How long the stream may be idle before the server is probed.</summary>
    public TimeSpan ProbeInterval { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long a write or a probe may take before the stream is closed, whether or not another server works.</summary>
    public TimeSpan ProbeTimeout { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// The delay before reconnecting after the consumer rejects an update. The cause, such as a port in use, may be gone, and a server does
    /// not resend rejected content on the same stream.
    /// </summary>
    public TimeSpan RefusalRetry { get; init; } = TimeSpan.FromSeconds(15);

    public TimeProvider Time { get; init; } = TimeProvider.System;

    public IRandom Random { get; init; } = SystemRandom.Instance;
}
