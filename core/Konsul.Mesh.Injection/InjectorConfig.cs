using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Injection;

/// <summary>The injector's settings: the file of <c>--injector-config</c>, with camel-case keys.</summary>
/// <remarks>Its properties have setters, because the generated serializer drops the initializer of an <c>init</c> property.</remarks>
public sealed record InjectorConfig
{
    internal const int MaxPreStopSeconds = 3600;
    internal static readonly string[] LogLevels = ["trace", "debug", "info", "warn", "error", "off"];

    private static readonly string Version = typeof(InjectorConfig).Assembly.GetName().Version!.ToString(3);

    public string ProxyImage { get; set; } = $"konsul-mesh/konsul-proxy:{Version}";

    public string InitImage { get; set; } = $"konsul-mesh/konsul-init:{Version}";

    public string ImagePullPolicy { get; set; } = "IfNotPresent";

    /// <summary>Names of Secrets in the pod's namespace.</summary>
    public IReadOnlyList<string> ImagePullSecrets { get; set; } = [];

    /// <summary>As the proxy's <c>--server</c>.</summary>
    public string Server { get; set; } = "konsul-server.konsul-system.svc:8503";

    /// <summary>This cluster's name among those that share the servers. The controller reads it only at startup.</summary>
    public string ClusterName { get; set; } = "";

    /// <summary>Empty when ACLs are off.</summary>
    public string AuthMethod { get; set; } = SidecarDefaults.AuthMethod;

    /// <summary>The requests and limits of a Kubernetes container. Never modified.</summary>
    public JsonObject Resources { get; set; } = new()
    {
        ["requests"] = new JsonObject { ["cpu"] = "100m", ["memory"] = "64Mi" },
        ["limits"] = new JsonObject { ["memory"] = "1Gi" },
    };

    public string LogLevel { get; set; } = "info";

    public string LogFormat { get; set; } = "json";

    /// <summary>The default of <see cref="Annotations.TransparentProxy"/>.</summary>
    public bool TransparentProxy { get; set; } = true;

    /// <summary>Whether the nodes' CNI plugin captures traffic, in place of an init container.</summary>
    public bool Cni { get; set; }

    /// <summary>The default of <see cref="Annotations.PreStopSeconds"/>.</summary>
    public int PreStopSeconds { get; set; } = 5;

    /// <summary>Whether pods without prometheus.io annotations of their own get some for the sidecar's metrics.</summary>
    public bool PrometheusAnnotations { get; set; }

    /// <summary>When false, the webhook injects nothing.</summary>
    public bool Enabled { get; set; } = true;

    /// <summary>When false, only a pod itself can request injection; its namespace and Services cannot.</summary>
    public bool AutoInject { get; set; } = true;

    public RedisConfig Redis { get; set; } = new();

    public TracingConfig Tracing { get; set; } = new();

    /// <summary>Further environment variables of the sidecar, and thus any proxy option.</summary>
    public IReadOnlyDictionary<string, string> Env { get; set; } = new Dictionary<string, string>();

    /// <exception cref="InjectionException">The text is not a valid configuration.</exception>
    public static InjectorConfig Parse(string json)
    {
        try
        {
            return JsonSerializer.Deserialize(json, InjectorJson.Default.InjectorConfig)?.Validate()
                ?? throw new InjectionException("expected an object");
        }
        catch (JsonException e)
        {
            var what = e.Path is ['$', '.', .. var path] ? $"{path} is unknown, repeated or has an invalid value" : "invalid JSON";
            throw new InjectionException($"line {e.LineNumber + 1}: {what}");
        }
    }

    /// <returns>This configuration.</returns>
    /// <exception cref="InjectionException">A setting is invalid.</exception>
    public InjectorConfig Validate()
    {
        foreach (var (key, value) in new[] { ("proxyImage", ProxyImage), ("initImage", InitImage), ("server", Server) })
        {
            if (value.Length == 0 || value.Any(char.IsWhiteSpace))
                throw AnnotationValues.Invalid(key, value, "must not be empty or contain spaces");
        }

        if (ClusterNames.Check(ClusterName) is { } reason)
            throw AnnotationValues.Invalid("clusterName", ClusterName, reason);
        OneOf("imagePullPolicy", ImagePullPolicy, ["Always", "IfNotPresent", "Never"]);
        OneOf("logLevel", LogLevel, LogLevels);
        OneOf("logFormat", LogFormat, ["text", "json"]);
        if (PreStopSeconds is < 0 or > MaxPreStopSeconds)
            throw new InjectionException($"preStopSeconds must be between 0 and {MaxPreStopSeconds}");
        if (Redis.Address.Contains('@') || Env.Keys.Any(name => name.EndsWith("_PASSWORD", StringComparison.Ordinal)))
            throw new InjectionException("a password in redis.address or env would be in every pod spec; use redis.passwordSecret");
        if (Env.ContainsKey(CniRequest.Variable))
            throw new InjectionException($"env: {CniRequest.Variable} is reserved for the injector");
        if (Redis.UserSecret.Length > 0 && (Redis.PasswordSecret.Length == 0 || Redis.PasswordSecret == Redis.UserSecret))
            throw new InjectionException("redis.userSecret requires redis.passwordSecret, and must differ from it");
        if (Tracing.Endpoint.Length > 0 && !(Uri.TryCreate(Tracing.Endpoint, UriKind.Absolute, out var collector)
            && collector is { Scheme: "http" or "https", UserInfo: "", Query: "" }))
            throw new InjectionException("tracing.endpoint must be an http:// or https:// URL without a user name or a query");
        if (Tracing.Protocol.Length > 0)
            OneOf("tracing.protocol", Tracing.Protocol, ["grpc", "http/protobuf"]);
        if (Tracing.SampleRatio is < 0 or > 1)
            throw new InjectionException("tracing.sampleRatio must be between 0 and 1");
        SidecarResources.Validate(Resources);
        return this;
    }

    internal static string OneOf(string key, string value, string[] choices) =>
        choices.Contains(value) ? value : throw AnnotationValues.Invalid(key, value, $"must be one of {string.Join(", ", choices)}");
}
