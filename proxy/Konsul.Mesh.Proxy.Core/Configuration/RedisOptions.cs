using System.Collections.Immutable;
using System.Net;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Proxy.Core.Configuration;

/// <summary>Settings of the Redis store for shared rate limits and sessions.</summary>
public sealed record RedisOptions
{
    /// <summary>HOST:PORT of one server, of a primary and its replicas, of some nodes of a Redis Cluster, or of Sentinels.</summary>
    public required ImmutableArray<string> Addresses { get; init; }

    /// <summary>The name under which the Sentinels at <see cref="Addresses"/> monitor the primary; empty without Sentinel.</summary>
    public string SentinelMaster { get; init; } = "";

    /// <summary>The ACL user on the Sentinels; empty for their default user.</summary>
    public string SentinelUser { get; init; } = "";

    /// <summary>Empty if the Sentinels require none.</summary>
    public string SentinelPassword { get; init; } = "";

    /// <summary>Default off.</summary>
    public bool Tls { get; init; }

    /// <summary>PEM file of the trusted CAs, root or intermediate; empty for the system trust store, the default.</summary>
    public string CaFile { get; init; } = "";

    /// <summary>The ACL user; empty for Redis' default user, the default.</summary>
    public string User { get; init; } = "";

    /// <summary>Empty for none, the default.</summary>
    public string Password { get; init; } = "";

    /// <summary>Default 0, the only one that a Redis Cluster has.</summary>
    public int Database { get; init; }

    /// <summary>The prefix of all keys. Default <c>konsul:</c>.</summary>
    public string Prefix { get; init; } = "konsul:";

    /// <summary>The command timeout. Default 50 ms.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromMilliseconds(50);

    internal Func<string, Task<IPAddress[]>> Resolve { get; init; } = static host => OwnLookups.ResolveAsync(host, CancellationToken.None);

    public OptionSpelling Spelling { get; init; } = OptionSpelling.Flags;
}
