using System.Net;
using System.Net.Http.Json;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Pairs;

/// <summary>One <c>konsul-server --dev</c> on free ports, with a client for its HTTP API.</summary>
internal sealed class KonsulServer : IAsyncDisposable
{
    private const string Any = "127.0.0.1:0";

    private readonly ProgramProcess _process;

    private KonsulServer(ProgramProcess process, int httpPort, int grpcPort, int dnsPort, TimeSpan startToReady)
    {
        _process = process;
        Api = new Uri($"http://127.0.0.1:{httpPort}/v1/");
        Grpc = $"127.0.0.1:{grpcPort}";
        DnsPort = dnsPort;
        StartToReady = startToReady;
    }

    public Uri Api { get; }

    public string Grpc { get; }

    public int DnsPort { get; }

    public int Pid => _process.Id;

    /// <summary>Of the proxies that join it from now on.</summary>
    public ProxyLimits ProxyLimits { get; set; } = ProxyLimits.Default;

    /// <summary>From starting the process to the first 200 on <c>/health/ready</c>.</summary>
    public TimeSpan StartToReady { get; }

    public static async Task<KonsulServer> StartAsync(string bin, string folder, TimeProvider time, CancellationToken cancel)
    {
        Directory.CreateDirectory(folder);
        var file = Path.Combine(folder, "server-ports.json");
        var started = time.GetTimestamp();
        var process = ProgramProcess.StartMeasured("konsul-server", Path.Combine(bin, "konsul-server"),
            ["--dev", "--http-addr", Any, "--grpc-addr", Any, "--dns-addr", Any, "--raft-addr", Any, "--data-dir", Path.Combine(folder, "data"),
                "--log-level", "warn", "--ports-file", file],
            ("KONSUL_HTTP_MAX_CONNS_PER_CLIENT", "0"));
        try
        {
            var deadline = TimeSpan.FromSeconds(30);
            var ports = await PortsFile.ReadPromptlyAsync(file, process, ["http", "grpc", "dns"], deadline, cancel);
            var ready = new Uri($"http://127.0.0.1:{ports["http"]}/health/ready");
            await Http.WaitForAsync(process, ready, deadline, time, cancel, TimeSpan.FromMilliseconds(5));
            return new KonsulServer(process, ports["http"], ports["grpc"], ports["dns"], time.GetElapsedTime(started));
        }
        catch
        {
            await process.DisposeAsync();
            throw;
        }
    }

    /// <summary>A leaf and key of the mesh's own CA for <paramref name="service"/>, or null if the server gives out no keys.</summary>
    public async Task<X509Certificate2?> LeafAsync(string service, CancellationToken cancel)
    {
        using var response = await Http.Client.GetAsync(new Uri(Api, $"agent/connect/ca/leaf/{service}"), cancel);
        if (response.StatusCode != HttpStatusCode.OK)
        {
            return null;
        }

        var leaf = await response.Content.ReadFromJsonAsync<JsonObject>(cancel);
        if ((string?)leaf?["CertPEM"] is not { Length: > 0 } certificate || (string?)leaf["PrivateKeyPEM"] is not { Length: > 0 } key)
        {
            return null;
        }

        using var parsed = X509Certificate2.CreateFromPem(certificate, key);
        return X509CertificateLoader.LoadPkcs12(parsed.Export(X509ContentType.Pkcs12), null);
    }

    public async Task<string> TrustDomainAsync(CancellationToken cancel)
    {
        var roots = await Http.Client.GetFromJsonAsync<JsonObject>(new Uri(Api, "connect/ca/roots"), cancel);
        return (string?)roots?["TrustDomain"] ?? throw new BenchException("connect/ca/roots returned no TrustDomain");
    }

    public async Task PutAsync(string path, JsonNode? body, CancellationToken cancel)
    {
        using var content = body is null ? null : new StringContent(body.ToJsonString(), Encoding.UTF8, "application/json");
        try
        {
            using var response = await Http.Client.PutAsync(new Uri(Api, path), content, cancel);
            if (!response.IsSuccessStatusCode)
            {
                throw new BenchException($"PUT {path}: {(int)response.StatusCode} {await response.Content.ReadAsStringAsync(cancel)}");
            }
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            throw new BenchException($"PUT {path}: no response within {Http.Client.Timeout.TotalSeconds:0} s");
        }
    }

    /// <summary>Registers an HTTP service of this machine with a sidecar on a given or free port, healthy from the start.</summary>
    public Task RegisterAsync(
        string id, string name, int port, IEnumerable<(string Service, int Port)> upstreams, CancellationToken cancel, int? inbound = null,
        string inboundAddress = "127.0.0.1") =>
        PutAsync("agent/service/register", new JsonObject
        {
            ["ID"] = id,
            ["Name"] = name,
            ["Address"] = "127.0.0.1",
            ["Port"] = port,
            ["Connect"] = new JsonObject
            {
                ["SidecarService"] = new JsonObject
                {
                    ["Address"] = inboundAddress,
                    ["Port"] = inbound ?? FreePorts.Next(),
                    ["Checks"] = new JsonArray(), // else a TCP check of the sidecar's port, which starts critical, would be what is measured
                    ["Proxy"] = new JsonObject
                    {
                        ["Config"] = new JsonObject { ["protocol"] = "http" },
                        ["Upstreams"] = new JsonArray([.. upstreams.Select(u => new JsonObject { ["DestinationName"] = u.Service, ["LocalBindPort"] = u.Port })]),
                    },
                },
            },
        }, cancel);

    public ValueTask DisposeAsync() => _process.DisposeAsync();
}
