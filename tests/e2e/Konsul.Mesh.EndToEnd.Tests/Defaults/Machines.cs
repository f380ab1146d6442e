using System.Net;
using System.Text.Json.Nodes;
using Konsul.Mesh.EndToEnd.Tests.Deployments;
using Konsul.Mesh.TestKit.Network;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Defaults;

/// <summary>The host of the programs under test, and those who try them: another host, and another user of the same host.</summary>
internal sealed class Machines(Hosts hosts) : IAsyncDisposable
{
    public const string Own = "own";
    public const string Other = "other";
    public const string Root = Deployment.RootToken;

    private const string AsAnotherUser = "setpriv --reuid 65533 --regid 65533 --clear-groups";
    private const string PrintStatus = @"curl -q -sk --noproxy * -m 20 -o /dev/null -w %{http_code}\n";

    /// <summary>Each gives away a key or a token, or changes who may call whom.</summary>
    private static readonly string[] Privileged =
    [
        "GET /v1/agent/connect/ca/leaf/api",
        "GET /v1/snapshot",
        "GET /v1/acl/tokens",
        "GET /v1/secret/data/api/db",
        "PUT /v1/acl/token",
        "PUT /v1/acl/bootstrap",
        "PUT /v1/mesh/security?default-intention-policy=deny",
    ];

    public Hosts Hosts => hosts;

    public static async Task<Machines> CreateAsync()
    {
        Assert.SkipWhen(Programs.Find("curl") is null, "curl is not installed");
        return new Machines(await TestHosts.CreateAsync(Own, Other));
    }

    public ProgramProcess Start(string command) => hosts.Start(Own, command);

    public async Task<ProgramProcess> StartServerAsync(string command)
    {
        var server = Start(command);
        await UntilReadyAsync("8500/health/ready");
        return server;
    }

    public Task UntilReadyAsync(string portAndPath) => Deployment.UntilAsync(
        $"{portAndPath} is ready", async () => Assert.Equal(200, await AskAsync(Own, "GET", $"http://127.0.0.1:{portAndPath}")));

    /// <summary>Runs a command of the operator, which must succeed.</summary>
    public async Task<string> RunAsync(string command)
    {
        var process = Start(command);
        Assert.True(await process.WaitForExitAsync() == 0, $"{command}\n{process.Output}");
        return process.Output;
    }

    public ProgramProcess StartAsStranger(string host, string command) => hosts.Start(host, $"{AsAnotherUser} {command}", asRoot: true);

    /// <returns>The status that a stranger on that host gets; 0 if no connection is accepted.</returns>
    public async Task<int> AskAsync(string host, string method, string url, string? token = null)
    {
        var credential = token is null ? "" : $"-H X-Consul-Token:{token}";
        var body = method == "GET" ? "" : "-d {}";
        var curl = StartAsStranger(host, $"{PrintStatus} -X {method} {body} {credential} {url}");
        await curl.WaitForExitAsync();
        return int.Parse(curl.Output.Trim(), provider: null);
    }

    /// <summary>Every privileged request must be refused, without a token and with one that has no rules.</summary>
    public async Task AssertRefusesAsync(string host, string address, string? weakestToken = null)
    {
        foreach (var token in new[] { null, weakestToken }.Distinct())
        {
            foreach (var request in Privileged)
            {
                var words = request.Split(' ');
                var status = await AskAsync(host, words[0], address + words[1], token);
                Assert.True(status is 403 or 404, $"{request} at {address} from {host}: {status}");
            }
        }
    }

    /// <summary>The TCP and UDP ports that are bound to an address other than loopback.</summary>
    public async Task<int[]> PublicPortsAsync()
    {
        var sockets = (await RunAsync("ss -Hltun")).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        var local = sockets.Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[4].Replace("*", "0.0.0.0"));
        return [.. local.Select(IPEndPoint.Parse).Where(at => !IPAddress.IsLoopback(at.Address)).Select(at => at.Port).Distinct().Order()];
    }

    /// <summary>The files below a folder of the shared home that other users could read, if they reached the home.</summary>
    public string[] ReadableFiles(string folder)
    {
        var found = new DirectoryInfo(hosts.PathOf(folder)).EnumerateFiles("*", SearchOption.AllDirectories).ToList();
        Assert.NotEmpty(found);
        return [.. found.Where(file => file.UnixFileMode.HasFlag(UnixFileMode.OtherRead)).Select(file => file.Name)];
    }

    public async Task<string> CreateWeakestTokenAsync(string managementToken = Root)
    {
        var created = await RunAsync($"konsulctl acl token create --description test --token {managementToken} -o json");
        var token = (string)JsonNode.Parse(created)!["SecretID"]!;
        Assert.Equal(200, await AskAsync(Own, "GET", "http://127.0.0.1:8500/v1/acl/token/self", token));
        return token;
    }

    public ValueTask DisposeAsync() => hosts.DisposeAsync();
}
