using System.Collections.Immutable;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>External addresses reached through a terminating gateway.</summary>
public sealed record ServiceDestination
{
    /// <summary>Host names, wildcards such as *.example.com, IP addresses or CIDR ranges.</summary>
    public ImmutableArray<string> Addresses { get; init => field = value.IsDefault ? [] : value; } = [];

    public int Port { get; init; }
}
