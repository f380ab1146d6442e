using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Diagnosis;

/// <summary>
/// Three servers with ACLs and default deny, in which web calls api. Each test plants its mistake under names of its own. Proxies connect
/// to the first two servers and questions go to the third.
/// </summary>
public sealed class DiagnosedMesh : IAsyncLifetime
{
    private const string Root = "3c1f7a52-0d6e-4b8a-9c41-5e2b7d9f6a10";

    private readonly TemporaryFolder _folder = new();
    private readonly List<IAsyncDisposable> _running = [];
    private readonly HttpClient _http = new() { DefaultRequestHeaders = { { "X-Consul-Token", Root } } };
    private int _shared;

    public ClusterProcesses Cluster { get; private set; } = null!;

    /// <summary>Responds 200 to everything.</summary>
    public int AppPort { get; private set; }

    public async ValueTask InitializeAsync()
    {
        Cluster = Keep(await ClusterProcesses.StartAsync(new ClusterPlan
        {
            Options =
            [
                "--acl-enabled", "--initial-management-token", Root, "--default-intention-policy", "deny",
                "--traffic-report-interval", "200ms",
            ],
        }));
        AppPort = Keep(await FakeApp.SayingAsync("ok")).Port;
        await AllowAsync("web", "api");
        await Task.WhenAll(SidecarAsync("api"), SidecarAsync("web", "--upstream", $"api:{FreePorts.Next()}"));
        await Eventually.HoldsAsync("the mesh without mistakes passes every check", async () =>
            await CtlAsync("check", "--strict") is (not 0, var output) ? output : null);
        _shared = _running.Count;
    }

    public T Keep<T>(T started)
        where T : IAsyncDisposable
    {
        lock (_running)
            _running.Add(started);
        return started;
    }

    /// <summary>Starts a sidecar with the service's own token. Later options override earlier ones.</summary>
    public async Task<SidecarProcess> SidecarAsync(string service, params string[] options)
    {
        var token = await ServiceTokenAsync(service);
        string[] defaults = ["--service-port", $"{AppPort}", "--token", token, "--outbound-addr", "127.0.0.1:0"];
        var given = defaults.Chunk(2).Where(pair => !options.Contains(pair[0])).SelectMany(pair => pair);
        return await StartAsync(service, Cluster.GrpcAddress(service.Length % 2), ["--service", service, .. given, .. options]);
    }

    public async Task<SidecarProcess> StartAsync(string name, string server, params string[] options) =>
        Keep(await SidecarProcess.StartAsync($"{name}-{Guid.NewGuid():N}", _folder.Path, server, options));

    /// <summary>Starts a caller that an intention allows; returns the port of its upstream.</summary>
    public async Task<int> CallerAsync(string source, string destination)
    {
        var port = FreePorts.Next();
        await AllowAsync(source, destination);
        await SidecarAsync(source, "--upstream", $"{destination}:{port}");
        return port;
    }

    public Task AllowAsync(string source, string destination) =>
        PutAsync($"/v1/connect/intentions/exact?source={source}&destination={destination}", new { Action = "allow" });

    public Task<string> ServiceTokenAsync(string service) =>
        TokenAsync(new { ServiceIdentities = new[] { new { ServiceName = service } } });

    public async Task<string> TokenAsync(string rules)
    {
        var policy = await PutAsync("/v1/acl/policy", new { Name = $"p{Guid.NewGuid():N}", Rules = rules });
        return await TokenAsync(new { Policies = new[] { new { ID = (string)policy["ID"]! } } });
    }

    /// <summary>Writes config entries, in JSON with single quotes.</summary>
    public async Task WriteAsync(params string[] entries)
    {
        foreach (var entry in entries)
            await PutAsync("/v1/config", JsonNode.Parse(entry.Replace('\'', '"'))!);
    }

    public async Task<JsonNode> PutAsync(string path, object body)
    {
        using var response = await _http.PutAsJsonAsync(new Uri(Cluster.HttpAddress(0), path), body);
        var text = await response.Content.ReadAsStringAsync();
        Assert.True(response.IsSuccessStatusCode, text);
        return JsonNode.Parse(text.Length > 0 ? text : "{}")!;
    }

    public string FileOf(string text)
    {
        var path = _folder.File($"{Guid.NewGuid():N}.hcl");
        File.WriteAllText(path, text);
        return path;
    }

    public ProgramProcess StartCtl(params string[] arguments)
    {
        string[] token = arguments.Contains("--token") ? [] : ["--token", Root];
        string[] timeout = arguments.Contains("--timeout") ? [] : ["--timeout", "100s"];
        return ProgramProcess.Start(
            "konsulctl", Programs.Ctl, [.. arguments, .. token, .. timeout, "--address", Cluster.HttpAddress(2).ToString()]);
    }

    public async Task<(int Code, string Output)> CtlAsync(params string[] arguments)
    {
        await using var process = StartCtl(arguments);
        return (await process.WaitForExitAsync(), process.Output);
    }

    /// <summary>Waits until a real request gets a response that, as "STATUS BODY", matches the pattern.</summary>
    public Task RespondsAsync(int port, string pattern, string path = "/") => UntilAsync(pattern, async () =>
    {
        using var response = await _http.GetAsync($"http://127.0.0.1:{port}{path}");
        return $"{(int)response.StatusCode} {await response.Content.ReadAsStringAsync()}";
    });

    /// <summary>Waits until explain matches, as "FAILED-STEP" followed by a line "STEP STATUS MESSAGE DETAILS FIX" for each step.</summary>
    public Task ExplainsAsync(string source, string destination, string pattern, string query = "") => UntilAsync(pattern, async () =>
    {
        var result = await GetAsync($"/v1/mesh/explain?source={source}&destination={destination}{query}");
        var steps = result["Steps"]!.AsArray().Select(step => $"{step!["Name"]} {Line(step)}");
        return string.Join('\n', steps.Prepend((string?)result["FailedStep"] ?? "none"));
    });

    /// <summary>Waits until a finding of the check matches, as "SUBJECT STATUS MESSAGE DETAILS FIX".</summary>
    public Task FindsAsync(string check, string pattern) => UntilAsync($"(?m)^{pattern}", async () =>
    {
        var findings = (await GetAsync("/v1/mesh/check"))["Checks"]!.AsArray().Single(c => (string?)c!["ID"] == check)!["Findings"]!;
        Assert.All(findings.AsArray(), finding => Assert.NotEmpty((string)finding!["Fix"]!));
        return string.Join('\n', findings.AsArray().Select(finding => $"{finding!["Subject"]} {Line(finding)}"));
    });

    public async ValueTask StopTestProgramsAsync()
    {
        await Task.WhenAll(_running[_shared..].Select(program => program.DisposeAsync().AsTask()));
        _running.RemoveRange(_shared, _running.Count - _shared);
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_running.Select(program => program.DisposeAsync().AsTask()));
        _http.Dispose();
        _folder.Dispose();
    }

    private static string Line(JsonNode finding) =>
        $"{finding["Status"]} {finding["Message"]} {string.Join(' ', finding["Details"]!.AsArray())} {finding["Fix"]}";

    private static Task<TimeSpan> UntilAsync(string pattern, Func<Task<string>> read) => Eventually.HoldsAsync(
        pattern, async () => await read() is var text && System.Text.RegularExpressions.Regex.IsMatch(text, pattern) ? null : text);

    private async Task<string> TokenAsync(object grants) => (string)(await PutAsync("/v1/acl/token", grants))["SecretID"]!;

    private async Task<JsonNode> GetAsync(string path) =>
        JsonNode.Parse(await _http.GetStringAsync(new Uri(Cluster.HttpAddress(2), path)))!;
}
