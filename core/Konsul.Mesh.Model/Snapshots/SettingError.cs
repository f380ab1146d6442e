namespace Konsul.Mesh.Model.Snapshots;

/// <summary>A setting that a proxy has accepted but cannot use.</summary>
/// <param name="Kind">One of the constants. Servers also show kinds that they do not know.</param>
/// <param name="Setting">As the operator wrote it, such as "CAFile /etc/ca.pem".</param>
/// <param name="Reason">The cause.</param>
public sealed record SettingError(string Kind, string Setting, string Reason)
{
    public const string AccessLog = "access-log";
    public const string Certificate = "certificate";
    public const string Jwks = "jwks";
    public const string Memory = "memory";
    public const string Passwords = "passwords";
    public const string Port = "port";
    public const string Proxyless = "proxyless";
    public const string Redis = "redis";
    public const string RedisEviction = "redis-eviction";
    public const string Restart = "restart";
    public const string Secrets = "secrets";
    public const string Token = "token";
    public const string Tracing = "tracing";

    /// <summary>The nftables rules that lead an app's user to its own sidecar.</summary>
    public const string UserRules = "user-rules";

    /// <summary>A destination that a connected gRPC client cannot reach.</summary>
    public const string XdsClient = "xds-client";

    /// <summary>A resource that a gRPC client has rejected.</summary>
    public const string XdsNack = "xds-nack";

    /// <summary>A proxyless instance whose server does not subscribe.</summary>
    public const string XdsServer = "xds-server";

    /// <summary>The only service whose calls are affected; empty for all.</summary>
    public string Service { get; init; } = "";

    /// <summary>Set for <see cref="Jwks"/>.</summary>
    public string JwtProvider { get; init; } = "";

    /// <summary>Whether the calls that need the setting fail.</summary>
    public bool FailsCalls { get; init; }
}
