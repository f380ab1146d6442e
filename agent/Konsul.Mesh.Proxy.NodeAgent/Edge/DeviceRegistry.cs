using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Proxy.NodeAgent.Servers;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.NodeAgent.Edge;

/// <summary>Turns a device's messages into calls of the agent API. Each sets a state, so a duplicate changes nothing.</summary>
/// <param name="agent">The agent's own routes; they apply the default token.</param>
internal sealed class DeviceRegistry(RequestDelegate agent)
{
    public static readonly string[] Actions = ["register", "heartbeat", "will", "deregister"];

    /// <summary>Not checks: a device must not make the agent send requests or run programs.</summary>
    private static readonly string[] Fields = ["name", "address", "port", "tags", "meta", "ttl"];

    /// <param name="isRetained">The broker replays it from the past, so it is no sign of life or death.</param>
    /// <returns>Why it was rejected; null if it was not.</returns>
    /// <exception cref="ApiException">The agent cannot apply it now, but may later.</exception>
    public async Task<string?> HandleAsync(string device, string action, byte[] payload, bool isRetained)
    {
        if (Names.CheckName(device) is { } reason)
            return $"The device ID {reason}";
        var id = $"device-{device}";
        if (action == "register")
        {
            // An empty payload clears a retained message.
            return payload.Length == 0 ? null
                : await RegisterAsync(id, payload) ?? (isRetained ? null : await ReportAsync(id, "passing", "Registered over MQTT"));
        }

        if (isRetained)
            return null;
        if (action == "deregister")
            return await CallAsync($"/v1/agent/service/deregister/{id}", [], whenUnknown: null);
        var status = action == "will" ? "critical" : UnicodeText.DecodeLossy(payload).Trim() is { Length: > 0 } word ? word : "passing";
        return await ReportAsync(id, status, action == "will" ? "The broker lost the device's connection" : "MQTT heartbeat");
    }

    private async Task<string?> RegisterAsync(string id, byte[] payload)
    {
        try
        {
            var json = UnicodeText.Decode(payload);
            if (JsonNode.Parse(json, new JsonNodeOptions { PropertyNameCaseInsensitive = true }) is not JsonObject given)
                return "The payload must be a JSON object";
            if (given.Select(field => field.Key).Except(Fields, StringComparer.OrdinalIgnoreCase).FirstOrDefault() is { } unknown)
                return $"Unknown field \"{DisplayText.Of(unknown)}\"; use {string.Join(", ", Fields)}";
            given.Remove("ttl", out var ttl);
            (given["ID"], given["Check"]) = (id, new JsonObject { ["TTL"] = ttl ?? "90s" });
            payload = Encoding.UTF8.GetBytes(given.ToJsonString());
        }
        catch (Exception e) when (e is JsonException or ConfigFileException or ArgumentException or InvalidOperationException)
        {
            return $"The payload is not valid JSON: {e.Message}";
        }

        return await CallAsync("/v1/agent/service/register", payload, whenUnknown: null);
    }

    private Task<string?> ReportAsync(string id, string status, string output) => CallAsync(
        $"/v1/agent/check/update/service:{id}",
        Encoding.UTF8.GetBytes(new JsonObject { ["Status"] = status, ["Output"] = output }.ToJsonString()),
        whenUnknown: "The device is not registered");

    private async Task<string?> CallAsync(string target, byte[] body, string? whenUnknown) =>
        await BufferedResponse.FromAsync(agent, "PUT", target, null, body) switch
        {
            { Status: 200 } => null,
            { Status: 404 } => whenUnknown,
            { IsTransient: true } failure => throw new ApiException(failure.Status, failure.Text),
            var response => response.Text,
        };
}
