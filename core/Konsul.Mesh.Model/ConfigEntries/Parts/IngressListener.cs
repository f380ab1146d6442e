using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Konsul.Mesh.Model.Intentions;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>One port.</summary>
public sealed record IngressListener
{
    /// <summary>Sets the port, which no other listener of the entry may have.</summary>
    /// <field default="required"/>
    public int Port { get; init; }

    /// <summary>Sets the protocol. The services of an HTTP listener must declare the same one.</summary>
    /// <field default="`tcp`" values="tcp http http2 grpc"/>
    public string Protocol { get; init => field = value ?? ""; } = "";

    /// <summary>Lists the services behind the port. A <c>tcp</c> listener has exactly one.</summary>
    /// <field default="required"/>
    public ImmutableArray<IngressService> Services { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>Configures TLS towards clients on this port.</summary>
    /// <field default="the entry's"/>
    [JsonPropertyName("TLS")]
    public GatewayTls? Tls { get; init; }

    /// <summary>Requires a JWT on every request. A <c>tcp</c> listener cannot have it.</summary>
    /// <field mark="extension"/>
    [JsonPropertyName("JWT")]
    public IntentionJwt? Jwt { get; init; }
}
