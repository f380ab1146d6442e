using System.Net;
using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Settings.Tests.Harness;

namespace Konsul.Mesh.Settings.Tests.Edge;

/// <summary>Real servers say which file a spelling leads to. It must be one that the rules also give to a plain request.</summary>
public sealed class PathDifferentialTests(Apps apps) : EdgeMesh(apps)
{
    private const int Tables = 40;
    private const int Spellings = 80;
    private const int PlainPaths = 10;

    [Theory]
    [InlineData("nginx", 1)]
    [InlineData("kestrel", 2)]
    [InlineData("node", 3)]
    public async Task Gateway_ServesNoProtectedFile_AndEveryOther(string server, int seed)
    {
        var random = new Random(seed);
        var tables = Enumerable.Range(0, Tables).Select(_ => new GeneratedTable(random)).ToList();
        await using var servers = new ResolvingApps();
        await StartAsync(Routes(tables, await servers.StartAsync(server)));
        using var client = Client();
        var (leaks, served) = (new List<string>(), 0);

        foreach (var (index, table) in tables.Index())
        {
            client.DefaultRequestHeaders.Host = $"t{index}.test";
            foreach (var path in Enumerable.Range(0, PlainPaths).Select(_ => GeneratedTable.PlainPath(random)))
            {
                Assert.Equal((path, table.FileOf(path)), (path, await FileAsync(client, Mesh.Port("port"), path)));
            }

            foreach (var path in Enumerable.Range(0, Spellings).Select(_ => table.Spelling(random)))
            {
                var file = await FileAsync(client, Mesh.Port("port"), path);
                served += file is null ? 0 : 1;
                if (file is not null && !table.Exposes(file))
                {
                    leaks.Add($"{path} got {file} from {table}");
                }
            }
        }

        Assert.True(leaks.Count == 0, $"{leaks.Count} leaks, such as:\n{string.Join('\n', leaks.Take(5))}");
        Assert.True(served > Tables * Spellings / 10, $"only {served} spellings were served");
    }

    [Theory]
    [InlineData("nginx", 4)]
    [InlineData("kestrel", 5)]
    [InlineData("node", 6)]
    public async Task Permission_ForAPrefix_AllowsNoFileOutsideIt(string server, int seed)
    {
        var random = new Random(seed);
        await using var servers = new ResolvingApps();
        var port = await servers.StartAsync(server);
        await StartAsync(Route($"Rules: [{{{ToPlain}}}], {Plain}"));
        var permissions = RequestPermissions.Of(new IntentionPermission { Action = "allow", Http = new() { PathPrefix = "/app/" } });
        using var client = Client();
        var allowed = 0;

        foreach (var spelling in Enumerable.Range(0, 2000).Select(_ => new GeneratedTable(random).Spelling(random)))
        {
            if (PathNormalizer.Default.Normalize($"/app{spelling}") is { Error: null, Path: var path }
                && permissions.Allow(new PermissionRequest("GET", PathReadings.Decoded(path)))
                && await FileAsync(client, port, path) is { } file)
            {
                Assert.True(file.StartsWith("/app/", StringComparison.Ordinal), $"{path} got {file}");
                allowed++;
            }
        }

        Assert.True(allowed > 200, $"only {allowed} spellings were allowed");
    }

    private string Routes(List<GeneratedTable> tables, int appPort)
    {
        var ports = new Dictionary<string, int> { ["app"] = appPort, ["plain"] = PlainPort };
        return string.Concat(tables.Select((table, index) =>
        {
            var backends = ports.Where(port => $"{table}".Contains($"Service: {port.Key},", StringComparison.Ordinal))
                .Select(port => $"{{Service: {port.Key}, Addresses: ['127.0.0.1:{port.Value}']}}");
            return Route($"Hostnames: [t{index}.test], Rules: {table}, Backends: [{string.Join(", ", backends)}]", $"r{index}");
        }));
    }

    /// <returns>Null if the request did not reach the app, or led to no file there.</returns>
    private static async Task<string?> FileAsync(HttpClient client, int port, string path)
    {
        var asWritten = new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true };
        using var response = await client.GetAsync(new Uri($"http://127.0.0.1:{port}{path}", asWritten));
        var body = await response.Content.ReadAsStringAsync();
        return response.StatusCode == HttpStatusCode.OK && GeneratedTable.IsFile(body) ? body : null;
    }
}
