using System.Text.Json;
using System.Text.Json.Nodes;

namespace Konsul.Mesh.Cni;

/// <summary>One invocation of the CNI protocol: the command is in variables, and the configuration and the result are JSON.</summary>
/// <param name="variable">Looks up an environment variable.</param>
/// <param name="timeout">How long the daemon may take.</param>
internal sealed class Plugin(Func<string, string?> variable, TimeSpan timeout)
{
    private const int DecodingFailure = 6;
    private const int TryAgainLater = 11;

    private static readonly string[] KnownVersions = ["0.1.0", "0.2.0", "0.3.0", "0.3.1", "0.4.0", "1.0.0", "1.1.0"];

    /// <returns>The exit code.</returns>
    public int Run(Stream input, Stream output)
    {
        var config = ReadConfig(input);
        var version = Text(config, "cniVersion") ?? KnownVersions[^1];
        switch (variable("CNI_COMMAND"))
        {
            case "VERSION":
                // The plugin passes results on unread, so it supports whichever version the runtime speaks.
                var supported = KnownVersions.Append(version).Distinct().Select(known => (JsonNode)known);
                return Write(new JsonObject { ["cniVersion"] = version, ["supportedVersions"] = new JsonArray([.. supported]) }, 0);
            case "ADD" when config is null:
                return Fail(DecodingFailure, "the network configuration is not a JSON object");
            case "ADD":
                return Capture(Text(config, "socket")) is { } failure
                    ? Fail(TryAgainLater, failure)
                    : Write(config["prevResult"] ?? new JsonObject { ["cniVersion"] = version }, 0);
            default:
                // The rules end with the pod's network namespace, and the sidecar checks them. A failed STATUS would stop the whole node.
                return 0;
        }

        int Fail(int code, string message) => Write(new JsonObject { ["cniVersion"] = version, ["code"] = code, ["msg"] = message }, 1);

        int Write(JsonNode result, int exitCode)
        {
            using var writer = new Utf8JsonWriter(output);
            result.WriteTo(writer);
            return exitCode;
        }
    }

    private static JsonObject? ReadConfig(Stream input)
    {
        try
        {
            return JsonNode.Parse(input) as JsonObject;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static string? Text(JsonObject? config, string name) =>
        config?[name] is JsonValue value && value.TryGetValue(out string? text) ? text : null;

    /// <summary>
    /// Only the daemon knows whether a pod is meshed. Without its answer the pod passes: an unmeshed one must start, and the sidecar of a
    /// meshed one holds back the app until the daemon has caught up.
    /// </summary>
    /// <returns>Why a meshed pod could not be captured; otherwise null.</returns>
    private string? Capture(string? socket)
    {
        if (socket is null || Argument("K8S_POD_NAMESPACE") is not { } ns || Argument("K8S_POD_NAME") is not { } name)
            return null;
        try
        {
            // The path means nothing in the daemon's container, which finds the open file under this process's ID instead.
            using var network = File.OpenHandle(variable("CNI_NETNS") ?? "");
            var request = $"add {ns} {name} {Argument("K8S_POD_UID") ?? "-"} {Environment.ProcessId} {network.DangerousGetHandle()}";
            var reply = DaemonClient.Ask(socket, request, timeout);
            return reply == DaemonClient.Ok ? null : reply;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return null;
        }
    }

    /// <summary>CNI_ARGS has the form KEY=VALUE;KEY=VALUE.</summary>
    private string? Argument(string key) => (variable("CNI_ARGS") ?? "").Split(';')
        .Where(pair => pair.StartsWith(key + "=", StringComparison.Ordinal))
        .Select(pair => pair[(key.Length + 1)..])
        .FirstOrDefault(value => value.Length > 0);
}
