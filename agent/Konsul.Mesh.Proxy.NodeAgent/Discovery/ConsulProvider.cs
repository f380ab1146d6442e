using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using System.Text.Json.Serialization;
using Konsul.Mesh.ApiClient;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.NodeAgent.Configuration;

namespace Konsul.Mesh.Proxy.NodeAgent.Discovery;

/// <summary>Instances from blocking queries of another Consul's <c>/v1/health/service</c>.</summary>
internal sealed partial class ConsulProvider(DiscoverOption option, TimeProvider time) : IInstanceProvider, IDisposable
{
    private const int MaxResponseBytes = 4 << 20;

    private HttpClient? _client;
    private ulong _index;

    /// <summary>Limits the query rate while the service churns. A source that sends no index is polled.</summary>
    public TimeSpan Pause => _index > 0 ? TimeSpan.FromMilliseconds(250) : option.Refresh;

    public async Task<List<ServiceInstance>> ReadAsync(ServiceInstance template, CancellationToken cancellation)
    {
        // After a failure the query does not block, and a new client rereads ca-file.
        var index = Interlocked.Exchange(ref _index, 0);
        if (index == 0)
        {
            _client?.Dispose();
            _client = CreateClient();
        }

        string? token = null;
        if (option.Parameters.TryGetValue("token-file", out var path) && !TokenReader.TryRead(path, out token, out var reason))
            throw new IOException($"token-file {path}: {reason}");
        using var request = ApiCall.Request(HttpMethod.Get, token, null, QueryUrl(index));

        // Consul adds up to a sixteenth of the wait as jitter.
        var timeout = (option.Refresh * 17 / 16) + TimeSpan.FromSeconds(10);
        var response = await ApiCall.SendAsync(limit => _client!.SendAsync(request, limit), timeout, time, cancellation);
        if (!response.IsSuccess)
            throw new IOException($"HTTP status {(int)response.Status}: {DisplayText.Of(response.Text)}");
        var entries = JsonSerializer.Deserialize(response.Body, HealthJson.Default.EntryArray);
        if (entries is null || entries.Any(entry => entry?.Service is null))
            throw new IOException("the response is not a list of service instances");
        if (entries.Length == 0 && response.Header("X-Consul-Results-Filtered-By-ACLs") == "true")
            throw new IOException("the token lacks service:read or node:read");

        // An index that went back, as after a restore, restarts from the lowest one.
        _index = response.Index < index ? 1 : response.Index;

        // Copies are not copied again, or two meshes that follow each other would keep dead instances forever.
        return
        [
            .. from entry in entries
               let service = entry.Service!
               where service.Meta?.ContainsKey(ExternalServices.MetaKey) != true
               select template with
               {
                   Address = service.Address is { Length: > 0 } own ? own : entry.Node?.Address ?? "",
                   Port = service.Port,
                   Tags = [.. service.Tags?.OfType<string>() ?? []],
                   Meta = template.Meta.SetItems(service.Meta?.Where(IsCopied) ?? []),
                   PassingWeight = service.Weights?.Passing ?? 1,
               },
        ];
    }

    public void Dispose() => _client?.Dispose();

    /// <summary>The keys that this mesh acts on are not the source's to set.</summary>
    private static bool IsCopied(KeyValuePair<string, string> meta) =>
        meta.Value is not null && !meta.Key.StartsWith("konsul", StringComparison.OrdinalIgnoreCase);

    private Uri QueryUrl(ulong index)
    {
        var (scheme, port) = option.Url.Scheme == "consul" ? ("http", 8500) : ("https", 8501);
        var filters = option.Parameters.Where(p => p.Key is "dc" or "ns" or "tag").Select(p => $"&{p.Key}={Uri.EscapeDataString(p.Value)}");
        var passing = option.Parameters.GetValueOrDefault("passing") == "false" ? "" : "&passing";
        return new UriBuilder(scheme, option.Url.Host, option.Url.Port > 0 ? option.Url.Port : port)
        {
            Path = $"/v1/health/service/{Uri.EscapeDataString(option.Name)}",
            Query = $"index={index}&wait={(int)option.Refresh.TotalSeconds}s{passing}{string.Concat(filters)}",
        }.Uri;
    }

    private HttpClient CreateClient()
    {
        X509Certificate2Collection? roots = null;
        if (option.Parameters.TryGetValue("ca-file", out var path))
        {
            roots = [];
            roots.ImportPemFile(path);
            if (roots.Count == 0)
                throw new IOException($"ca-file {path} contains no PEM certificate");
        }

        // A redirect would carry the token to another host.
        var handler = new SocketsHttpHandler { AllowAutoRedirect = false, UseProxy = false, UseCookies = false };
        handler.SslOptions.Trusting(roots);
        return new HttpClient(new UserAgentHandler(handler))
        {
            Timeout = Timeout.InfiniteTimeSpan,
            MaxResponseContentBufferSize = MaxResponseBytes,
        };
    }

    private sealed record Entry(NodeEntry? Node, ServiceEntry? Service);

    private sealed record NodeEntry(string? Address);

    private sealed record ServiceEntry(string? Address, int Port, string?[]? Tags, Dictionary<string, string>? Meta, Weights? Weights);

    private sealed record Weights(int Passing);

    [JsonSerializable(typeof(Entry[]))]
    private sealed partial class HealthJson : JsonSerializerContext;
}
