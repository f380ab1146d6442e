using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>A port and host name to which routes attach.</summary>
public sealed record GatewayListener
{
    /// <summary>Names the listener, and must be unique in the entry.</summary>
    /// <field default="required"/>
    public string Name { get; init => field = value ?? ""; } = "";

    /// <summary>Sets the port. The listeners of one port must all use TLS, or all use plaintext.</summary>
    /// <field default="required"/>
    public int Port { get; init; }

    /// <summary>Gives an exact name, or a wildcard such as <c>*.example.com</c>, in lower case.</summary>
    /// <field default="any host"/>
    public string Hostname { get; init => field = value ?? ""; } = "";

    /// <summary>Lists PEM files on the gateway, each with a certificate chain and its key.</summary>
    /// <field default="plaintext"/>
    public ImmutableArray<string> CertFiles { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>
    /// Says what the listener routes. <c>tls</c> relays connections by their server name (SNI), and passes TLS through unless
    /// <c>CertFiles</c> is set. <c>tcp</c> relays every connection of its port.
    /// </summary>
    /// <field default="`http`" values="http tls tcp"/>
    public string Protocol { get; init => field = value ?? ""; } = "";

    /// <summary>Names a PEM file on the gateway with root certificates. Clients must present a certificate that chains to one.</summary>
    [JsonPropertyName("ClientCAFile")]
    public string ClientCaFile { get; init => field = value ?? ""; } = "";

    /// <summary>Also admits the clients without a valid certificate. The app can tell them by the missing <c>Client-Cert</c>.</summary>
    public bool AllowUnverifiedClients { get; init; }

    /// <summary>Whether it routes requests, and not connections.</summary>
    public bool IsHttp() => Protocol is "" or "http";

    /// <summary>Whether its clients speak TLS.</summary>
    public bool IsTls() => Protocol == "tls" || !CertFiles.IsEmpty;
}
