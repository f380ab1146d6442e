namespace Konsul.Mesh.Injection;

/// <summary>The Redis server that injected sidecars share rate limits through.</summary>
public sealed record RedisConfig
{
    /// <summary>As the proxy's <c>--redis</c>, without credentials. Empty for none.</summary>
    public string Address { get; init; } = "";

    public bool Tls { get; init; }

    public string User { get; init; } = "";

    /// <summary>A Secret in the pod's namespace that holds <see cref="SidecarDefaults.RedisPasswordKey"/>. Empty for none.</summary>
    public string PasswordSecret { get; init; } = "";
}
