using System.Text.Json.Nodes;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Injection;

/// <summary>The pod of a Gateway. It logs in like a sidecar. Its listeners are not part of it, so changing them restarts nothing.</summary>
public static class GatewayPod
{
    public const string CertificatePath = "/var/run/konsul-certificates";

    /// <summary>Lets load balancers stop sending new connections.</summary>
    private const int PreStopSeconds = 10;

    private const string RedisPrefix = "KONSUL_REDIS_PREFIX";

    public static IReadOnlyList<int> ReservedPorts { get; } =
        [SidecarDefaults.AdminPort, SidecarDefaults.AgentPort, SidecarDefaults.HealthPort];

    /// <summary>The proxy options that a Gateway's parameters cannot set.</summary>
    public static IReadOnlyList<string> ReservedOptions { get; } =
        [.. Arguments("", new()).Select(argument => argument[2..].Split('=')[0]), "cert-file", "key-file", "config", "node", "token"];

    /// <summary>Where the pod finds a key of the Gateway's Secret.</summary>
    public static string PathOf(string file) => $"{CertificatePath}/{file}";

    /// <param name="name">Of its service, its ServiceAccount and the Secret with its certificates.</param>
    /// <param name="options">Further options of konsul-proxy, by name.</param>
    public static JsonObject Spec(
        string name, ProxyUser user, JsonObject resources, IReadOnlyDictionary<string, string> options, InjectorConfig config)
    {
        var drain = GoDuration.TryParse(options.GetValueOrDefault("drain-timeout", ""), out var set) ? (long)set.TotalSeconds : 30;
        var container = SidecarContainers.Container(SidecarDefaults.ContainerName, config.ProxyImage, user.Id, resources, config);

        // The kubelet expands $(NAME) unless the dollar is doubled.
        var extra = options.Select(o => $"--{o.Key}={o.Value.Replace("$", "$$", StringComparison.Ordinal)}").Order(StringComparer.Ordinal);
        container["args"] = SidecarContainers.Strings(["gateway", .. Arguments(name, config), .. extra]);
        container["env"] = SidecarContainers.Environment(resources, config with { Env = Variables(config, drain) });
        container["ports"] = new JsonArray(new JsonObject { ["name"] = "metrics", ["containerPort"] = SidecarDefaults.HealthPort });
        container["readinessProbe"] = SidecarContainers.Probe("/ready", periodSeconds: 2, failureThreshold: 5);
        container["livenessProbe"] = SidecarContainers.Probe("/healthz", periodSeconds: 10, failureThreshold: 6);
        container.EnsureObject("lifecycle").EnsureObject("preStop").EnsureObject("sleep")["seconds"] = PreStopSeconds;
        (container["volumeMounts"] = SidecarContainers.Mounts()).AsArray()
            .Add((JsonNode)new JsonObject { ["name"] = "certificates", ["mountPath"] = CertificatePath, ["readOnly"] = true });
        var certificates =
            new JsonObject { ["secretName"] = name, ["defaultMode"] = (int)(UnixFileMode.UserRead | UnixFileMode.GroupRead) };
        return new JsonObject
        {
            ["serviceAccountName"] = name,
            ["automountServiceAccountToken"] = false,

            // Variables such as KONSUL_SERVER_PORT would be taken for options.
            ["enableServiceLinks"] = false,
            ["terminationGracePeriodSeconds"] = PreStopSeconds + drain + 5,
            ["imagePullSecrets"] = new JsonArray([.. config.ImagePullSecrets.Select(secret => new JsonObject { ["name"] = secret })]),
            ["securityContext"] = new JsonObject
            {
                ["fsGroup"] = user.VolumeGroup,
                ["sysctls"] = new JsonArray(new JsonObject { ["name"] = "net.ipv4.ip_unprivileged_port_start", ["value"] = "0" }),
            },
            ["containers"] = new JsonArray(container),
            ["volumes"] = new JsonArray(
                [.. SidecarContainers.Volumes(config), new JsonObject { ["name"] = "certificates", ["secret"] = certificates }]),
        };
    }

    private static string[] Arguments(string name, InjectorConfig config) =>
    [
        "--kind=ingress", $"--service=$(POD_NAMESPACE)/{name}", "--service-id=$(POD_NAME)", "--service-address=$(POD_IP)", "--listen=::",
        .. SidecarContainers.CommonArguments(config),
        .. config.ClusterName.Length == 0 ? [] : new[] { $"--node={ClusterNames.Qualify("$(POD_NAME)", config.ClusterName)}" },
    ];

    /// <summary>Of the sidecars' variables, only those for Redis and tracing apply.</summary>
    private static Dictionary<string, string> Variables(InjectorConfig config, long drainSeconds)
    {
        var variables = config.Env.Where(v => v.Key.Split('_') is ["OTEL", ..] or ["KONSUL", "REDIS", ..]).ToDictionary();
        variables["KONSUL_DRAIN_TIMEOUT"] = $"{drainSeconds}s";
        (variables["KONSUL_LOG_LEVEL"], variables["KONSUL_LOG_FORMAT"]) = (config.LogLevel, config.LogFormat);
        if (config.Redis.Address.Length > 0)
            variables[RedisPrefix] = $"{variables.GetValueOrDefault(RedisPrefix, "konsul:")}ns:$(POD_NAMESPACE):";
        return variables;
    }
}
