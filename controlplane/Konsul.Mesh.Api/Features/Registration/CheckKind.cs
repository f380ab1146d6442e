using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Api.Features.Registration;

/// <summary>The values of <see cref="HealthCheck.Type"/>.</summary>
public static class CheckKind
{
    public const string Http = "http";
    public const string Tcp = "tcp";
    public const string Udp = "udp";
    public const string Grpc = "grpc";
    public const string H2Ping = "h2ping";
    public const string Script = "script";
    public const string Ttl = "ttl";
    public const string Alias = "alias";

    /// <summary>The node or service is in maintenance mode.</summary>
    public const string Maintenance = "maintenance";

    /// <summary>Tracks a sidecar's discovery stream; updated by the leader.</summary>
    public const string Sidecar = LivenessChecks.SidecarType;
}
