namespace Konsul.Mesh.Injection;

/// <summary>The fixed names and ports of an injected sidecar.</summary>
public static class SidecarDefaults
{
    public const string ContainerName = "konsul-proxy";
    public const string InitContainerName = "konsul-init";
    public const string AuthMethod = "kubernetes";
    public const string TokenAudience = "konsul-mesh";

    /// <summary>In every namespace with meshed pods; holds the mesh's root certificates under <see cref="RootsKey"/>.</summary>
    public const string RootsConfigMap = "konsul-ca-roots";
    public const string RootsKey = "ca.crt";

    /// <summary>The key of the password in the Secret that <see cref="RedisConfig.PasswordSecret"/> names.</summary>
    public const string RedisPasswordKey = "password";

    /// <summary>Beside <see cref="RedisPasswordKey"/> in the Secret that <see cref="RedisConfig.UserSecret"/> names.</summary>
    public const string RedisUserKey = "username";

    /// <summary>The value of <see cref="Annotations.Status"/>.</summary>
    public const string Injected = "injected";

    /// <summary>The first argument of the container in a proxyless pod.</summary>
    public const string XdsVerb = "xds";

    /// <summary>The environment variable that marks the app container of a library pod.</summary>
    public const string LibraryPodVariable = "Konsul__Mesh__Pod";

    /// <summary>Unless the namespace has a range of its own; see <see cref="ProxyUser"/>.</summary>
    public const int UserId = 5995;

    public const string InboundPortName = "konsul-inbound";
    public const string HealthPortName = "konsul-health";

    public const int InboundPort = 21000;
    public const int OutboundPort = 15001;
    public const int AdminPort = 19000;
    public const int HealthPort = 20200;
    public const int AgentPort = 19001;
}
