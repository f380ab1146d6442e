using System.Collections.Immutable;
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

    public override bool UsesNamespaces() => Addresses.Any(a => a.Contains(':', StringComparison.Ordinal));
}
