using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>How a gateway calls the apps of a service, and where it finds those that the catalog lacks.</summary>
public sealed record RouteBackend
{
    /// <summary>Names a service that one of the rules uses.</summary>
    /// <field default="required"/>
    public string Service { get; init => field = value ?? ""; } = "";

    /// <summary>Says that the instances speak HTTP/2 with prior knowledge.</summary>
    public bool Http2 { get; init; }

    /// <summary>Lists the instances that are not in the catalog, as <c>IP:PORT</c>.</summary>
    public ImmutableArray<string> Addresses { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>Makes the gateway speak TLS to the app. It does not apply to connections whose own TLS passes through.</summary>
    [JsonPropertyName("TLS")]
    public BackendTls? Tls { get; init; }
}
