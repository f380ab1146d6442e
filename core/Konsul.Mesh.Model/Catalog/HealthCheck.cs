using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Konsul.Mesh.Model.Catalog;

/// <summary>A check and its last known status. Its key is (Node, CheckId); without a service id it is a check of the node.</summary>
public sealed record HealthCheck
{
    public required string Node { get; init; }

    public required string CheckId { get; init; }

    public required string Name { get; init; }

    public CheckStatus Status { get; init; } = CheckStatus.Critical;

    public string Notes { get; init; } = "";

    public string Output { get; init; } = "";

    /// <summary>The cause that the writer of the status gave, if any. Read it with <see cref="CheckCauses.Cause"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public CheckCause? StatedCause { get; init; }

    public string ServiceId { get; init; } = "";

    public string ServiceName { get; init; } = "";

    /// <summary>Null, and not written, in the default namespace. Otherwise the names and IDs here are qualified with it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Namespace { get; init; }

    /// <summary>The service's name for lookups and ACL checks; see <see cref="CatalogName.Qualify"/>.</summary>
    [JsonIgnore]
    public string QualifiedServiceName => Namespace is null ? CatalogName.Qualify(null, ServiceName) : ServiceName;

    public ImmutableArray<string> ServiceTags { get; init; } = [];

    /// <summary>http, tcp, udp, grpc, h2ping, script, ttl, alias, maintenance, sidecar, or empty.</summary>
    public string Type { get; init; } = "";

    public CheckDefinition Definition { get; init; } = new();

    public ulong CreateIndex { get; init; }

    public ulong ModifyIndex { get; init; }

    /// <summary>Moves a check with bare names into a namespace.</summary>
    public HealthCheck InNamespace(string? ns) =>
        CatalogName.Marker(ns) is null ? this : Rename(ns, CatalogName.Stored) with { Namespace = ns };

    /// <summary>The check as the HTTP API shows it.</summary>
    public HealthCheck WithBareNames() => Namespace is null ? this : Rename(Namespace, CatalogName.Bare);

    private HealthCheck Rename(string? ns, Func<string?, string, string> rename) => this with
    {
        CheckId = rename(ns, CheckId),
        ServiceId = rename(ns, ServiceId),
        ServiceName = rename(ns, ServiceName),
        Definition = Definition with { AliasService = rename(ns, Definition.AliasService) },
    };
}
