using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>An <c>ingress-gateway</c> entry lists the ports of the gateway that it is named after, and the services behind them.</summary>
public sealed record IngressGateway : ConfigEntry
{
    public const string KindWord = "ingress-gateway";

    public override string Kind => KindWord;

    /// <summary>Configures TLS towards clients on every listener. A listener's own <c>TLS</c> overrides single fields.</summary>
    [JsonPropertyName("TLS")]
    public GatewayTls? Tls { get; init; }

    /// <summary>Lists the ports that the gateway opens.</summary>
    public ImmutableArray<IngressListener> Listeners { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>Sets the limits of the services that have none of their own. They override the gateway's <c>service-defaults</c>.</summary>
    public IngressServiceDefaults? Defaults { get; init; }

    /// <summary>The JWT providers referenced; may contain duplicates.</summary>
    public IEnumerable<string> TokenProviders() => Listeners.SelectMany(l => l.Services.Select(s => s.Jwt).Append(l.Jwt)).SelectMany(j => j?.Providers ?? []).Select(p => p.Name);

    public IEnumerable<RouteAuthorizer> Authorizers() =>
        Listeners.SelectMany(listener => listener.Services).Select(service => service.Edge?.Authorizer).OfType<RouteAuthorizer>();

    /// <summary>A listener's effective TLS settings, falling back to the gateway's. Null for plaintext.</summary>
    public GatewayTls? TlsOf(IngressListener listener)
    {
        var (own, all) = (listener.Tls ?? new GatewayTls(), Tls ?? new GatewayTls());
        var certificate = own.CertFile.Length > 0 ? own : all;
        var clients = own.ClientCaFile.Length > 0 ? own : all;
        return !own.Enabled && !all.Enabled ? null : new GatewayTls
        {
            Enabled = true,
            CertFile = certificate.CertFile,
            KeyFile = certificate.KeyFile,
            ClientCaFile = clients.ClientCaFile,
            AllowUnverifiedClients = clients.AllowUnverifiedClients,
            TlsMinVersion = own.TlsMinVersion.Length > 0 ? own.TlsMinVersion : all.TlsMinVersion,
            TlsMaxVersion = own.TlsMaxVersion.Length > 0 ? own.TlsMaxVersion : all.TlsMaxVersion,
            CipherSuites = own.CipherSuites.IsEmpty ? all.CipherSuites : own.CipherSuites,
        };
    }
}
