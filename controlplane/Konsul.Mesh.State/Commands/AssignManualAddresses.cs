using System.Collections.Immutable;

namespace Konsul.Mesh.State.Commands;

/// <summary>
/// Makes these the addresses by which captured traffic names a service besides its virtual one; none takes them away. An address leads to one
/// service: another that had it loses it. The tables and snapshots keep the last such command of a service.
/// </summary>
public sealed record AssignManualAddresses : Command
{
    public required string Service { get; init; }

    /// <summary>In their shortest form: an IPv4 address for all ports, or IPv4:PORT or [IPv6]:PORT for one.</summary>
    public ImmutableArray<string> Addresses { get; init; } = [];

    public override bool UsesNamespaces() => Addresses.Any(a => a.Contains(':', StringComparison.Ordinal));
}
