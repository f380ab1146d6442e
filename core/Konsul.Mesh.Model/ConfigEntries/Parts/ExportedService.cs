using System.Collections.Immutable;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>A service and its permitted consumers.</summary>
public sealed record ExportedService
{
    /// <summary>Names the service, or is <c>*</c> for all services of a namespace.</summary>
    /// <field default="required"/>
    public string Name { get; init => field = value ?? ""; } = "";

    /// <summary>Lists the peers that may call it.</summary>
    /// <field default="required"/>
    public ImmutableArray<ServiceConsumer> Consumers { get; init => field = value.IsDefault ? [] : value; } = [];
}
