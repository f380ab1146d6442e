using System.Text.Json;

namespace Konsul.Mesh.Client;

/// <summary>The requests for the healthy instances of a service, and their responses.</summary>
internal sealed class ServiceQuery
{
    private readonly bool _isAll;

    public ServiceQuery(string name, LookupOptions? options)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        options ??= new LookupOptions();
        if (new[] { options.Datacenter is not null, options.AllDatacenters, options.PreferLocal }.Count(isSet => isSet) > 1)
            throw new ArgumentException("Set only one of Datacenter, AllDatacenters and PreferLocal.", nameof(options));
        _isAll = options.AllDatacenters;
        Name = name;
        var datacenter = ClientSettings.CheckName(options.Datacenter, "Datacenter");
        Request = new($"/v1/health/service/{ApiRequest.Escape(name)}", "passing", datacenter);
        Span = _isAll ? Request.With("datacenters=all") : options.PreferLocal ? Request.With("datacenters=nearest") : null;
    }

    public string Name { get; }

    public ApiRequest Request { get; }

    public ApiRequest? Span { get; }

    /// <summary>The instances in the response, and those known before in datacenters that did not respond.</summary>
    public List<ServiceInstance> Read(ApiResponse response, IEnumerable<ServiceInstance> known)
    {
        var instances = response.ReadList(InstanceOf, "service:read and node:read");
        if (_isAll || instances.Count == 0)
            instances.AddRange(known.Where(instance => response.MissingDatacenters.Contains(instance.Datacenter)));
        return instances;
    }

    private static ServiceInstance InstanceOf(JsonElement entry)
    {
        var (node, service) = (entry.GetProperty("Node"), entry.GetProperty("Service"));
        return new ServiceInstance
        {
            Id = Text(service, "ID"),
            Datacenter = Text(node, "Datacenter"),
            Address = Text(service, "Address") is { Length: > 0 } address ? address : Text(node, "Address"),
            Port = Field(service, "Port")?.GetInt32() ?? 0,
            Tags = Field(service, "Tags")?.EnumerateArray().Select(tag => tag.ToString()).ToList() ?? [],
            Meta = Field(service, "Meta")?.EnumerateObject().ToDictionary(pair => pair.Name, pair => pair.Value.ToString()) ?? [],
        };
    }

    private static string Text(JsonElement owner, string name) => Field(owner, name)?.GetString() ?? "";

    private static JsonElement? Field(JsonElement owner, string name) =>
        owner.TryGetProperty(name, out var value) && value.ValueKind != JsonValueKind.Null ? value : null;
}
