using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Catalog;

/// <summary>
/// Sets a service's additional transparent proxy addresses; an empty list clears them. An address belongs to one service and is taken from
/// its previous owner. Tables and snapshots store each service's latest command.
/// </summary>
public sealed record AssignManualAddresses : Command
{
    public required string Service { get; init; }

    /// <summary>In their shortest form: an IPv4 address for all ports, or IPv4:PORT or [IPv6]:PORT for one.</summary>
    public ImmutableArray<string> Addresses { get; init; } = [];

    /// <summary>The Kubernetes cluster whose pods use the addresses; null for proxies outside a named cluster.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Cluster { get; init; }

    internal string Key => KeyOf(Service, Cluster);

    /// <summary>Whether only the Kubernetes controller sends such addresses: those with a port, or those of a named cluster.</summary>
    public bool IsForKubernetes() => Cluster is not null || Addresses.Any(a => a.Contains(':', StringComparison.Ordinal));

    internal static string KeyOf(string service, string? cluster) => cluster is null ? service : $"{service}\n{cluster}";

    public override WritePriority Priority() => WritePriority.Essential;
}
