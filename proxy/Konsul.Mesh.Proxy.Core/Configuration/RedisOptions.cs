using System.Collections.Immutable;

namespace Konsul.Mesh.Proxy.Core.Configuration;

/// <summary>The Redis in which proxies share budgets and sessions.</summary>
public sealed record RedisOptions
{
    /// <summary>HOST:PORT of one server, of a primary and its replicas, or of some nodes of a Redis Cluster.</summary>
    public required ImmutableArray<string> Addresses { get; init; }

    /// <summary>Default off.</summary>
    public bool Tls { get; init; }

    /// <summary>PEM file with the roots that its certificate may come from; empty for those of the system, the default.</summary>
    public string CaFile { get; init; } = "";

    /// <summary>Of an ACL; empty for Redis' default user, the default.</summary>
    public string User { get; init; } = "";

    /// <summary>Empty for none, the default.</summary>
    public string Password { get; init; } = "";

    /// <summary>Default 0, the only one that a Redis Cluster has.</summary>
    public int Database { get; init; }

    /// <summary>Begins the names of all keys. Default <c>konsul:</c>.</summary>
    public string Prefix { get; init; } = "konsul:";

    /// <summary>How long an answer may take. Default 50 ms.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromMilliseconds(50);
}
