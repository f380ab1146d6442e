using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Konsul.Mesh.Injection;

/// <summary>
/// The kubelet has no mesh certificate, so it cannot reach captured ports. This points the app's probes and HTTP lifecycle hooks at the
/// sidecar's health port, and tells the sidecar to run the originals.
/// </summary>
internal static class ProbeRewriter
{
    private const string ProbesFlag = "--app-probes=";
    private const string ProbePath = "/app-health/";

    /// <summary>The kubelet puts no timeout of its own on an HTTP hook.</summary>
    private const int HookTimeoutSeconds = 3600;

    /// <summary>Rewrites the handlers of all app containers, and passes the originals to the sidecar.</summary>
    public static void Apply(JsonObject pod, JsonObject sidecar, IReadOnlyList<int> excludedPorts)
    {
        var previous = ProbesArgument(sidecar);
        var probes = ParseArgument(previous);
        if (!Rewrite(pod, PodSpec.AppContainers(pod), probes, excludedPorts))
            return;
        var arguments = sidecar.EnsureArray("args");
        if (previous is null)
            arguments.Add((JsonNode)"--app-probe-host=$(POD_IP)");
        else
            arguments.Remove(previous);
        arguments.Add((JsonNode)(ProbesFlag + Format(probes)));
    }

    /// <summary>Handlers that were rewritten before are skipped, because the health port is among the excluded ports.</summary>
    /// <param name="probes">The original handlers by name. Those that this call rewrites are added.</param>
    /// <returns>Whether it rewrote any.</returns>
    public static bool Rewrite(JsonObject pod, IEnumerable<JsonObject> containers, JsonObject probes, IReadOnlyList<int> excludedPorts)
    {
        var added = new List<(string Name, JsonObject Handler)>();
        foreach (var container in containers)
        {
            foreach (var (kind, handler, timeoutSeconds) in Handlers(container))
            {
                // A template from an earlier release has hooks without a token.
                if (IsHook(kind) && EntryName(handler) is { } name && name == $"{container.TextAt("name")}.{kind}")
                {
                    RestoreHandler(handler, probes);
                    probes.Remove(name);
                }

                RewriteHandler(container, kind, handler, timeoutSeconds);
            }
        }

        foreach (var (name, handler) in added)
            probes[name] = handler;
        return added.Count > 0;

        void RewriteHandler(JsonObject container, string kind, JsonNode? node, long timeoutSeconds)
        {
            if (node is not JsonObject handler || handler.FirstOrDefault(IsNetworkAction) is not { Value: JsonObject action, Key: var type }
                || action.TextAt("host") is { Length: > 0 })
            {
                return;
            }

            var name = $"{container.TextAt("name")}.{kind}";
            var port = PodSpec.ResolvePort(action.TextAt("port"), [container]) ?? throw AnnotationValues.Invalid(
                $"the {kind} port of container {container.TextAt("name")}", action.TextAt("port") ?? "", "is not a port of that container");
            if (excludedPorts.Contains(port))
                return;
            if (IsHook(kind))
                name += $"/{EnsureHookToken(pod)}";
            handler.Remove(type);
            handler["httpGet"] = SidecarContainers.HealthRequest(ProbePath + name);
            action["port"] = port;
            added.Add((name, new JsonObject { [type] = action, ["timeoutSeconds"] = Math.Max(timeoutSeconds, 1) }));
        }
    }

    /// <summary>Undoes <see cref="Apply"/>.</summary>
    public static void Undo(JsonObject pod, JsonObject sidecar) =>
        Restore(PodSpec.AppContainers(pod), ParseArgument(ProbesArgument(sidecar)));

    /// <summary>Puts the original handlers back, with named ports as numbers.</summary>
    public static void Restore(IEnumerable<JsonObject> containers, JsonObject probes)
    {
        foreach (var (_, handler, _) in containers.SelectMany(Handlers))
            RestoreHandler(handler, probes);
    }

    /// <summary>Hides each $ from the kubelet, which expands $(NAME) and $$ in arguments and variables.</summary>
    public static string Format(JsonObject probes) => probes.ToJsonString().Replace("$", "\\u0024", StringComparison.Ordinal);

    /// <param name="json">From <see cref="Format"/>; null for no handlers.</param>
    /// <param name="source">Where the text is in the pod, for the error message.</param>
    public static JsonObject Parse(string? json, string source)
    {
        try
        {
            return json is null ? [] : JsonNode.Parse(json)?.AsObject() ?? [];
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw new InjectionException($"{source} is not a JSON object");
        }
    }

    private static void RestoreHandler(JsonNode? node, JsonObject probes)
    {
        if (node is JsonObject handler && EntryName(handler) is { } name
            && (probes[name] as JsonObject)?.FirstOrDefault(IsNetworkAction) is { Value: { } action, Key: var type })
        {
            handler.Remove("httpGet");
            handler[type] = action.DeepClone();
        }
    }

    private static string? EntryName(JsonNode? handler) =>
        handler.TextAt("httpGet", "path") is { } path && path.StartsWith(ProbePath, StringComparison.Ordinal)
            ? path[ProbePath.Length..]
            : null;

    private static bool IsHook(string kind) => kind is "postStart" or "preStop";

    /// <summary>
    /// Hooks have side effects, and any pod can reach the health port. The kubelet's source address depends on the CNI plugin, so it is
    /// recognized by a secret from the pod's spec. The annotation keeps a repeated injection from changing the pod.
    /// </summary>
    private static string EnsureHookToken(JsonObject pod)
    {
        var token = pod.Annotation(Annotations.HookToken) ?? RandomNumberGenerator.GetHexString(32, lowercase: true);
        if (token.Length is < 16 or > 128 || !token.All(char.IsAsciiLetterOrDigit))
            throw new InjectionException($"{Annotations.HookToken} must be 16 to 128 letters and digits");
        pod.EnsureObject("metadata").EnsureObject("annotations")[Annotations.HookToken] = token;
        return token;
    }

    private static IEnumerable<(string Kind, JsonNode? Handler, long TimeoutSeconds)> Handlers(JsonObject container)
    {
        foreach (var kind in new[] { "startup", "readiness", "liveness" })
            yield return (kind, container[kind + "Probe"], container.NumberAt(kind + "Probe", "timeoutSeconds") ?? 1);
        foreach (var kind in new[] { "postStart", "preStop" })
            yield return (kind, container.At("lifecycle", kind), HookTimeoutSeconds);
    }

    private static JsonNode? ProbesArgument(JsonObject sidecar) =>
        (sidecar["args"] as JsonArray)
            ?.FirstOrDefault(argument => argument.TextAt()?.StartsWith(ProbesFlag, StringComparison.Ordinal) == true);

    private static bool IsNetworkAction(KeyValuePair<string, JsonNode?> field) =>
        field is { Key: "httpGet" or "tcpSocket" or "grpc", Value: not null };

    private static JsonObject ParseArgument(JsonNode? argument) =>
        Parse(argument.TextAt()?[ProbesFlag.Length..], $"the {ProbesFlag.TrimEnd('=')} argument of {SidecarDefaults.ContainerName}");
}
