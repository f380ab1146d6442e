using System.Text.Json.Nodes;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Injection;

/// <summary>The environment variables that configure the library. .NET reads Konsul__Mesh__Key as the setting Konsul:Mesh:Key.</summary>
internal static class LibraryVariables
{
    public const string Pod = SidecarDefaults.LibraryPodVariable;

    private const string Prefix = "Konsul__Mesh__";
    private const string SidecarFor = $"{Prefix}SidecarFor";
    private const string Server = $"{Prefix}Server";
    private const string CaCert = $"{Prefix}CaCert";
    private const string LoginMethod = $"{Prefix}LoginMethod";
    private const string LoginBearerTokenFile = $"{Prefix}LoginBearerTokenFile";
    private const string HealthAddress = $"{Prefix}HealthAddr";
    private const string CacheDirectory = $"{Prefix}CacheDir";
    private const string AppProbes = $"{Prefix}AppProbes";
    private const string Redis = $"{Prefix}Redis";
    private const string RedisTls = $"{Prefix}RedisTls";
    private const string RedisUser = $"{Prefix}RedisUser";
    private const string RedisPassword = $"{Prefix}RedisPassword";

    /// <summary>Outside the mesh's section, because the library refuses keys there that it does not know.</summary>
    private const string UpstreamPorts = "Konsul__Pod__UpstreamPorts";

    // The app may have a POD_NAME of its own, with any meaning.
    private const string PodName = "KONSUL_POD_NAME";
    private const string PodNamespace = "KONSUL_POD_NAMESPACE";

    /// <summary>The namespace is left to the kubelet, because a template may be applied to any.</summary>
    private const string ServicePrefix = $"$({PodNamespace})/";

    /// <summary>All that an injection may set. .NET ignores the case of a setting's name.</summary>
    private static readonly HashSet<string> Reserved = new(StringComparer.OrdinalIgnoreCase)
    {
        PodName, PodNamespace, SidecarFor, Pod, Server, CaCert, LoginMethod, LoginBearerTokenFile, HealthAddress, CacheDirectory,
        AppProbes, Redis, RedisTls, RedisUser, RedisPassword, UpstreamPorts,
    };

    public static JsonObject? Find(JsonObject? container, string name) =>
        container.ObjectsAt("env").FirstOrDefault(variable => variable.TextAt("name") == name);

    /// <summary>The service name that the container was injected with; null if it has none.</summary>
    public static string? ServiceName(JsonObject? container)
    {
        var service = Find(container, SidecarFor).TextAt("value") ?? "";
        return service.StartsWith(ServicePrefix, StringComparison.Ordinal) ? service[ServicePrefix.Length..] : null;
    }

    /// <exception cref="InjectionException">The container sets one of the variables itself.</exception>
    public static void Add(JsonObject container, string serviceName, InjectorConfig config, List<string> warnings)
    {
        if (container.ObjectsAt("env").FirstOrDefault(IsReserved).TextAt("name") is { } own)
            throw new InjectionException($"container {container.TextAt("name")} sets {own}, which is reserved for the injector");
        foreach (var variable in MemberVariables(serviceName, config).Concat(RedisVariables(config.Redis)))
            container.EnsureArray("env").Add((JsonNode)variable);

        // These are options of a process of the mesh's own, and the library refuses some of them.
        foreach (var name in config.Env.Keys.Order(StringComparer.Ordinal))
            warnings.Add($"{DisplayText.Of(name)} of the injector's env applies only to sidecars; configure the library with {Prefix}*");
    }

    /// <summary>Lets the library listen on the local ports before it has joined, so that a migration can connect at once.</summary>
    public static void AddUpstreamPorts(JsonObject container, IEnumerable<AnnotatedUpstream> upstreams)
    {
        if (string.Join(',', upstreams.Select(upstream => upstream.LocalBindPort)) is { Length: > 0 } ports)
            container.EnsureArray("env").Add((JsonNode)EnvironmentVariable.Of(UpstreamPorts, ports));
    }

    public static void Remove(JsonObject container) => container.RemoveItems("env", IsReserved);

    /// <summary>The app's original probes and hooks by name.</summary>
    public static JsonObject ReadProbes(JsonObject container) => ProbeRewriter.Parse(
        Find(container, AppProbes).TextAt("value"), $"the variable {AppProbes} of container {container.TextAt("name")}");

    public static void WriteProbes(JsonObject container, JsonObject probes)
    {
        var variables = container.EnsureArray("env");
        variables.RemoveAll(variable => variable.TextAt("name") == AppProbes);
        variables.Add((JsonNode)EnvironmentVariable.Of(AppProbes, ProbeRewriter.Format(probes)));
    }

    private static bool IsReserved(JsonNode? variable) => variable.TextAt("name") is { } name && Reserved.Contains(name);

    /// <summary>The kubelet expands $(NAME) only for a variable that comes earlier.</summary>
    private static IEnumerable<JsonObject> MemberVariables(string serviceName, InjectorConfig config)
    {
        yield return EnvironmentVariable.FromField(PodName, "metadata.name");
        yield return EnvironmentVariable.FromField(PodNamespace, "metadata.namespace");
        yield return EnvironmentVariable.Of(SidecarFor, ServicePrefix + serviceName);
        yield return EnvironmentVariable.Of(Pod, $"{ClusterNames.Qualify($"$({PodNamespace})", config.ClusterName)}/$({PodName})");
        yield return EnvironmentVariable.Of(Server, config.Server);
        yield return EnvironmentVariable.Of(CaCert, SidecarContainers.RootsFile);
        if (config.AuthMethod.Length > 0)
        {
            yield return EnvironmentVariable.Of(LoginMethod, config.AuthMethod);
            yield return EnvironmentVariable.Of(LoginBearerTokenFile, SidecarContainers.TokenFile);
        }

        yield return EnvironmentVariable.Of(HealthAddress, $"0.0.0.0:{SidecarDefaults.HealthPort}");
        yield return EnvironmentVariable.Of(CacheDirectory, SidecarContainers.DataPath);
    }

    private static IEnumerable<JsonObject> RedisVariables(RedisConfig redis)
    {
        if (redis.Address.Length == 0)
            yield break;
        yield return EnvironmentVariable.Of(Redis, redis.Address);
        if (redis.Tls)
            yield return EnvironmentVariable.Of(RedisTls, "true");

        if (redis.UserSecret.Length > 0)
        {
            yield return EnvironmentVariable.FromSecret(RedisUser, redis.UserSecret, SidecarDefaults.RedisUserKey);
            yield return EnvironmentVariable.FromSecret(RedisPassword, redis.UserSecret, SidecarDefaults.RedisPasswordKey);
            yield break;
        }

        if (redis.User.Length > 0)
            yield return EnvironmentVariable.Of(RedisUser, redis.User);
        if (redis.PasswordSecret.Length > 0)
            yield return EnvironmentVariable.FromSecret(RedisPassword, redis.PasswordSecret, SidecarDefaults.RedisPasswordKey);
    }
}
