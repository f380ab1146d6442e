using System.Collections.Immutable;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>External addresses reached through a terminating gateway.</summary>
public sealed record ServiceDestination
{
    /// <summary>
    /// Lists host names, wildcards such as <c>*.example.com</c>, IP addresses or CIDR ranges. Write an international name in Punycode.
    /// </summary>
    /// <field default="required"/>
    public ImmutableArray<string> Addresses { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>Gives the port that the hosts are called on.</summary>
    /// <field default="required"/>
    public int Port { get; init; }
}
