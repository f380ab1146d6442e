namespace Konsul.Mesh.Injection;

/// <summary>The Redis server that injected sidecars share rate limits through.</summary>
public sealed record RedisConfig
{
    /// <summary>As the proxy's <c>--redis</c>, without credentials. Empty for none.</summary>
    public string Address { get; set; } = "";

    public bool Tls { get; set; }

    public string User { get; set; } = "";

    /// <summary>The Secret in the release's namespace with the password of <see cref="User"/>. Empty for none.</summary>
    public string PasswordSecret { get; set; } = "";

    /// <summary>
    /// The Secret in which the controller gives each namespace a Redis user of its own. If empty, all sidecars log in as
    /// <see cref="User"/>, with a copy of <see cref="PasswordSecret"/>.
    /// </summary>
    public string UserSecret { get; set; } = "";
}
