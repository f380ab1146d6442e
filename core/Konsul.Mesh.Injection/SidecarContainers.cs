using System.Globalization;
using System.Text.Json.Nodes;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Injection;

/// <summary>The containers and volumes that the injector adds.</summary>
internal static class SidecarContainers
{
    /// <summary>The namespace is left to the kubelet, because a template may be applied to any.</summary>
    public const string ServicePrefix = "--sidecar-for=$(POD_NAMESPACE)/";

    public const string DataPath = "/var/lib/konsul";
    public const string RootsFile = $"{IdentityPath}/{SidecarDefaults.RootsKey}";
    public const string TokenFile = $"{IdentityPath}/token";

    private const string DataVolume = "konsul-data";
    private const string TempVolume = "konsul-tmp";
    private const string IdentityVolume = "konsul-identity";
    private const string IdentityPath = "/var/run/konsul";

    public static JsonObject Init(RedirectRules rules, JsonObject resources, InjectorConfig config)
    {
        var container = Container(SidecarDefaults.InitContainerName, config.InitImage, user: 0, resources, config);
        container["args"] = Strings(rules.ToString());
        container.EnsureObject("securityContext").EnsureObject("capabilities")["add"] = Strings("NET_ADMIN");
        return container;
    }

    public static JsonObject Proxy(PodSettings settings, JsonObject resources, InjectorConfig config)
    {
        var container = Container(SidecarDefaults.ContainerName, config.ProxyImage, settings.User, resources, config);
        container["restartPolicy"] = "Always";
        container["args"] = Strings(
        [
            settings.IsProxyless ? SidecarDefaults.XdsVerb : "sidecar",
            ServiceArgument(settings),

            // The proxy derives its node from --pod, and its namespace from --sidecar-for.
            $"--pod={ClusterNames.Qualify("$(POD_NAMESPACE)", config.ClusterName)}/$(POD_NAME)",
            .. CommonArguments(config),
            $"--log-level={settings.LogLevel}",
            $"--log-format={config.LogFormat}",
            .. settings.AppSourceAddress is { } source ? [$"--app-source-addr={source}"] : Array.Empty<string>(),
            .. settings.RequestIdleTimeout is { } timeout ? [$"--request-idle-timeout={timeout}"] : Array.Empty<string>(),
            .. settings.Secrets?.Arguments ?? [],
            .. settings.Workload.Arguments(),
        ]);
        container["env"] = Environment(resources, config, carriesTraffic: !settings.IsProxyless);
        var ports = container.EnsureArray("ports");
        if (!settings.IsProxyless)
            ports.Add(Port(SidecarDefaults.InboundPortName, SidecarDefaults.InboundPort));
        ports.Add(Port(SidecarDefaults.HealthPortName, SidecarDefaults.HealthPort));

        // The kubelet starts the next container once this hook returns. A startup probe would add up to a probe period to that.
        var wait = Strings("/opt/konsul/konsul-proxy", "wait", $"--health-addr=127.0.0.1:{SidecarDefaults.HealthPort}", "--timeout=2m");
        container.EnsureObject("lifecycle").EnsureObject("postStart").EnsureObject("exec")["command"] = wait;
        container["readinessProbe"] = Probe("/ready", periodSeconds: 5, failureThreshold: 3);
        container["livenessProbe"] = Probe("/healthz", periodSeconds: 10, failureThreshold: 6);
        container["volumeMounts"] = Mounts();
        return container;
    }

    public static string[] CommonArguments(InjectorConfig config)
    {
        string[] login = [$"--login-method={config.AuthMethod}", $"--login-bearer-token-file={TokenFile}"];
        return
        [
            $"--server={config.Server}",
            $"--ca-cert={RootsFile}",
            .. config.AuthMethod.Length == 0 ? [] : login,
            $"--admin-addr=127.0.0.1:{SidecarDefaults.AdminPort}",
            $"--agent-addr=127.0.0.1:{SidecarDefaults.AgentPort}",
            $"--health-addr=0.0.0.0:{SidecarDefaults.HealthPort}",
            $"--cache-dir={DataPath}",
        ];
    }

    public static JsonNode Port(string name, int number) => new JsonObject { ["name"] = name, ["containerPort"] = number };

    public static JsonArray Mounts() => new([.. MemberMounts(), new JsonObject { ["name"] = TempVolume, ["mountPath"] = "/tmp" }]);

    public static JsonObject[] Volumes(InjectorConfig config) =>
        [.. MemberVolumes(config), new() { ["name"] = TempVolume, ["emptyDir"] = new JsonObject { ["medium"] = "Memory" } }];

    /// <summary>The mounts of <see cref="MemberVolumes"/>.</summary>
    public static JsonObject[] MemberMounts() =>
    [
        new() { ["name"] = IdentityVolume, ["mountPath"] = IdentityPath, ["readOnly"] = true },
        new() { ["name"] = DataVolume, ["mountPath"] = DataPath },
    ];

    /// <summary>What every member of the mesh needs, be it a proxy or the library: its credentials and its cache.</summary>
    public static JsonObject[] MemberVolumes(InjectorConfig config)
    {
        var sources = new JsonArray(new JsonObject { ["configMap"] = new JsonObject { ["name"] = SidecarDefaults.RootsConfigMap } });
        if (config.AuthMethod.Length > 0)
        {
            var token = new JsonObject { ["path"] = "token", ["audience"] = SidecarDefaults.TokenAudience, ["expirationSeconds"] = 3600 };
            sources.Add((JsonNode)new JsonObject { ["serviceAccountToken"] = token });
        }

        // In memory, because the cache holds the sidecar's private key.
        return
        [
            new() { ["name"] = IdentityVolume, ["projected"] = new JsonObject { ["sources"] = sources } },
            new() { ["name"] = DataVolume, ["emptyDir"] = new JsonObject { ["medium"] = "Memory" } },
        ];
    }

    public static bool IsOwnVolume(JsonNode? volume) =>
        volume.TextAt("name") is IdentityVolume or DataVolume or TempVolume or SecretVolume.Name or WorkloadVolume.Name;

    public static bool HasVolumes(JsonObject pod) => HasMemberVolumes(pod) && HasVolume(pod, TempVolume);

    public static bool HasMemberVolumes(JsonObject pod) => HasVolume(pod, IdentityVolume) && HasVolume(pod, DataVolume);

    public static string ServiceArgument(PodSettings settings) => ServicePrefix + settings.ServiceName;

    public static JsonObject HealthRequest(string path) => new() { ["path"] = path, ["port"] = SidecarDefaults.HealthPort };

    /// <summary>Every field that a pod's security context could override is set.</summary>
    public static JsonObject Container(string name, string image, int user, JsonObject resources, InjectorConfig config) => new()
    {
        ["name"] = name,
        ["image"] = image,
        ["imagePullPolicy"] = config.ImagePullPolicy,
        ["resources"] = resources.DeepClone(),
        ["securityContext"] = new JsonObject
        {
            ["runAsUser"] = user,
            ["runAsGroup"] = user,
            ["runAsNonRoot"] = user != 0,
            ["allowPrivilegeEscalation"] = false,
            ["readOnlyRootFilesystem"] = true,
            ["capabilities"] = new JsonObject { ["drop"] = Strings("ALL") },
            ["seccompProfile"] = new JsonObject { ["type"] = "RuntimeDefault" },
        },
        ["terminationMessagePolicy"] = "FallbackToLogsOnError",
    };

    public static JsonArray Environment(JsonObject resources, InjectorConfig config, bool carriesTraffic = true)
    {
        // The sidecar is stopped after the app has exited, so little is left to drain.
        var values = new SortedDictionary<string, string>(StringComparer.Ordinal) { ["KONSUL_DRAIN_TIMEOUT"] = "5s" };

        // Without a CPU limit the proxy would start an event loop for each core of the node, and outgrow its memory limit.
        if (carriesTraffic && resources.At("limits", "cpu") is null)
            values["KONSUL_EVENT_LOOPS"] = "2";
        List<JsonNode> variables =
        [
            EnvironmentVariable.FromField("POD_NAME", "metadata.name"),
            EnvironmentVariable.FromField("POD_NAMESPACE", "metadata.namespace"),
            EnvironmentVariable.FromField("POD_IP", "status.podIP"),
        ];
        if (carriesTraffic && config.Redis is { Address.Length: > 0 } redis)
        {
            values["KONSUL_REDIS"] = redis.Address;
            if (redis.Tls)
                values["KONSUL_REDIS_TLS"] = "true";
            if (redis.User.Length > 0)
                values["KONSUL_REDIS_USER"] = redis.User;
            if (redis.UserSecret.Length > 0)
                variables.Add(EnvironmentVariable.FromSecret("KONSUL_REDIS_USER", redis.UserSecret, SidecarDefaults.RedisUserKey));
            if ((redis.UserSecret.Length > 0 ? redis.UserSecret : redis.PasswordSecret) is { Length: > 0 } secret)
                variables.Add(EnvironmentVariable.FromSecret("KONSUL_REDIS_PASSWORD", secret, SidecarDefaults.RedisPasswordKey));
        }

        if (carriesTraffic && config.Tracing is { Endpoint.Length: > 0 } tracing)
        {
            values["OTEL_EXPORTER_OTLP_ENDPOINT"] = tracing.Endpoint;
            values["OTEL_TRACES_SAMPLER_ARG"] = tracing.SampleRatio.ToString(CultureInfo.InvariantCulture);
            values["OTEL_RESOURCE_ATTRIBUTES"] = "k8s.namespace.name=$(POD_NAMESPACE),k8s.pod.name=$(POD_NAME)";
            if (tracing.Protocol.Length > 0)
                values["OTEL_EXPORTER_OTLP_PROTOCOL"] = tracing.Protocol;
        }

        foreach (var (name, value) in config.Env)
            values[name] = value;
        if (config.Redis.UserSecret.Length > 0)
            values.Remove("KONSUL_REDIS_USER");
        return new JsonArray([.. variables, .. values.Select(v => EnvironmentVariable.Of(v.Key, v.Value))]);
    }

    public static JsonObject Probe(string path, int periodSeconds, int failureThreshold) => new()
    {
        ["httpGet"] = HealthRequest(path),
        ["periodSeconds"] = periodSeconds,
        ["timeoutSeconds"] = 5,
        ["failureThreshold"] = failureThreshold,
    };

    public static JsonArray Strings(params string[] values) => new([.. values.Select(value => (JsonNode)value)]);

    private static bool HasVolume(JsonObject pod, string name) => pod.ObjectsAt("spec", "volumes").Any(v => v.TextAt("name") == name);
}
