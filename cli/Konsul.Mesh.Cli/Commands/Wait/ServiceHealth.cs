using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Cli.Commands.Wait;

/// <summary>The instances of one service, each with the proxy that carries its calls, if it has one.</summary>
internal sealed class ServiceHealth
{
    private readonly string _service;
    private readonly bool _mayBeFiltered;
    private readonly List<Instance> _instances;

    private ServiceHealth(string service, bool mayBeFiltered, List<Instance> instances)
    {
        _service = service;
        _mayBeFiltered = mayBeFiltered;
        _instances = instances;
    }

    /// <summary>Whether the token is known to have hidden instances or sidecars.</summary>
    public bool IsFiltered { get; private init; }

    public IEnumerable<ProxyName> Proxies => _instances.Select(instance => instance.Proxy).OfType<ProxyName>();

    public static async Task<ServiceHealth> ReadAsync(HttpApi api, string service, CancellationToken cancellation)
    {
        var name = ApiPath.Segment(QualifiedName.NameOf(service));
        var query = service.Contains('/', StringComparison.Ordinal) ? $"?ns={QualifiedName.NamespaceOf(service)}" : "";
        var apps = await api.GetAsync($"/v1/health/service/{name}{query}", cancellation);
        var proxies = await api.GetAsync($"/v1/health/connect/{name}{query}", cancellation);

        // Without its sidecar, an instance would pass for one that needs none.
        if (proxies.IsFiltered && apps.Array().Count > 0 && proxies.Array().Count == 0)
        {
            throw new CliException(
                CliExit.PermissionDenied, $"cannot wait for {service}: the token lacks service:read on its sidecars");
        }

        var sidecars = proxies.Array().ToLookup(entry => (NodeOf(entry), Service(entry).Member("Proxy").Text("DestinationServiceID")));
        var instances = apps.Array().Select(app => Describe(app, sidecars[(NodeOf(app), Service(app).Text("ID"))].FirstOrDefault()));

        // A request without a token is not told that its result was filtered.
        var mayBeFiltered = apps.IsFiltered || apps.Header("X-Consul-Default-ACL-Policy") == "deny";
        return new ServiceHealth(service, mayBeFiltered, [.. instances]) { IsFiltered = apps.IsFiltered || proxies.IsFiltered };
    }

    /// <summary>Why fewer instances than wanted can take calls; null if enough can.</summary>
    /// <param name="isConnected">Whether a proxy has a discovery stream.</param>
    public string? FindShortage(int wanted, Func<ProxyName, bool> isConnected)
    {
        // A held instance is healthy, and its hold may last for good. But a service that has no other is not ready for every caller.
        var hasReleased = _instances.Exists(instance => !instance.IsHeld && FaultOf(instance) is null);
        var faults = _instances.Select(instance => FaultOf(instance) ?? HoldOf(instance)).OfType<string>().ToList();
        var healthy = _instances.Count - faults.Count;
        if (healthy >= wanted)
        {
            return null;
        }

        var count = wanted == 1 ? $"{_service} has no healthy instance" : $"{_service} has {healthy} of {wanted} healthy instances";
        if (faults.Count > 0)
        {
            return $"{count}: {faults[0]}";
        }

        if (_mayBeFiltered)
        {
            return $"{count} that the token may read";
        }

        return healthy == 0 ? $"{_service} is not registered" : count;

        string? FaultOf(Instance instance) =>
            instance.FailedCheck ?? (instance.Proxy is { } proxy && !isConnected(proxy) ? $"{proxy} is not connected" : null);

        string? HoldOf(Instance instance) =>
            instance.IsHeld && !hasReleased ? $"{instance.Id} is held until its version is released" : null;
    }

    private static Instance Describe(JsonNode? app, JsonNode? sidecar)
    {
        // A gateway is its own proxy.
        var isGateway = Service(app).Text("Kind").Length > 0;
        var proxy = isGateway ? app : sidecar;
        ProxyName? name = proxy is null ? null : new(NodeOf(proxy), QualifiedId(proxy));
        var isHeld = app.Items("Checks").Concat(sidecar.Items("Checks")).Any(check => IsCritical(check) && IsHold(check));
        return new Instance(QualifiedId(app), FailedCheckOf(app) ?? FailedCheckOf(sidecar), isHeld, name);
    }

    /// <summary>A check with a warning leaves an instance in service.</summary>
    private static string? FailedCheckOf(JsonNode? entry)
    {
        if (entry.Items("Checks").FirstOrDefault(check => IsCritical(check) && !IsHold(check)) is not { } failed)
        {
            return null;
        }

        var output = failed.Text("Output").ReplaceLineEndings(" ").Trim();
        var fault = $"{QualifiedId(entry)} fails the check \"{failed.Text("Name")}\"";
        return output.Length > 0 ? $"{fault}: {DisplayText.Of(output, most: 200)}" : fault;
    }

    private static bool IsCritical(JsonNode? check) => check.Text("Status") == "critical";

    private static bool IsHold(JsonNode? check) => check.Text("Cause") == nameof(CheckCause.Held);

    private static JsonNode? Service(JsonNode? entry) => entry.Member("Service");

    private static string NodeOf(JsonNode? entry) => entry.Member("Node").Text("Node");

    private static string QualifiedId(JsonNode? entry) => QualifiedName.Of(Service(entry).Text("Namespace"), Service(entry).Text("ID"));

    private sealed record Instance(string Id, string? FailedCheck, bool IsHeld, ProxyName? Proxy);
}
