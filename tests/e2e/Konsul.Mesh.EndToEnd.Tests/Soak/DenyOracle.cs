using System.Diagnostics;
using System.Net.Http.Json;
using Konsul.Mesh.EndToEnd.Tests.Deployments;

namespace Konsul.Mesh.EndToEnd.Tests.Soak;

/// <summary>An acknowledged deny is enforced within 15 s by every sidecar that can reach a healthy server. Real calls show it.</summary>
internal sealed class DenyOracle(AgingMesh mesh)
{
    private const int CallsInARow = 20;
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(15);

    private int _denies;

    public TimeSpan Slowest { get; private set; }

    /// <summary>Denies a path that was allowed so far.</summary>
    /// <param name="cutOff">The hosts that reach no server.</param>
    /// <returns>The violation, or null.</returns>
    public async Task<string?> JudgeAsync(IReadOnlyCollection<string> cutOff)
    {
        var path = $"/denied-{++_denies}";
        if (!await TryDenyAsync(path))
            return "no server has acknowledged a deny";

        var clock = Stopwatch.StartNew();
        while (await FindAllowingAsync(path, SoakMesh.Apis.Except(cutOff).ToList()) is { } instance)
        {
            if (clock.Elapsed > Limit)
                return $"{instance} still allows {path} after {Limit.TotalSeconds} s";
            await Task.Delay(200);
        }

        Slowest = clock.Elapsed > Slowest ? clock.Elapsed : Slowest;
        return null;
    }

    /// <summary>Writes through all servers at once, because any one of them may hang.</summary>
    private async Task<bool> TryDenyAsync(string path)
    {
        object[] permissions =
        [
            new { Action = "deny", HTTP = new { PathExact = path } },
            new { Action = "allow", HTTP = new { PathPrefix = "/" } },
        ];
        var entry = new { Kind = "service-intentions", Name = "api", Sources = new[] { new { Name = "web", Permissions = permissions } } };
        await foreach (var write in Task.WhenEach(Deployment.Servers.Select(WriteAsync).ToList()))
        {
            if (await write)
                return true;
        }

        return false;

        async Task<bool> WriteAsync(string server)
        {
            using var client = mesh.ClientOf(server);
            var writing = client.PutAsJsonAsync("/v1/config", entry);
            await ((Task)writing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            return writing.IsCompletedSuccessfully && (await writing).IsSuccessStatusCode;
        }
    }

    private async Task<string?> FindAllowingAsync(string path, List<string> instances)
    {
        for (var call = 0; call < CallsInARow; call++)
        {
            using var response = await mesh.Deployment.Web.GetAsync(path);
            if (await response.Content.ReadAsStringAsync() is var body && instances.Contains(body))
                return body;
        }

        return null;
    }
}
