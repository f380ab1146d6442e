using System.Diagnostics;
using System.Text.RegularExpressions;
using k8s;

namespace Konsul.Mesh.Comparison.Tests;

/// <summary>Creates both namespaces and runs the selected rows concurrently, which xunit does not do for a theory.</summary>
public sealed class ComparisonRun : IAsyncLifetime
{
    private readonly SemaphoreSlim _slots = new(6);
    private readonly Dictionary<string, Task<Outcome[]>> _rows = [];
    private Kubernetes? _client;
    private TestNamespace[] _namespaces = [];

    internal static IEnumerable<Row> Selected => Table.Rows.Where(row => Regex.IsMatch(row.Name, Setting("ROWS")));

    /// <summary>Never the user's current context, which a plain <c>dotnet test</c> would otherwise change.</summary>
    internal static string Kubeconfig => Setting("KUBECONFIG");

    /// <summary>Whether the namespaces enforce Pod Security "restricted", under which only the CNI plugin can capture traffic.</summary>
    internal static bool IsRestricted => Setting("RESTRICTED") != "";

    public async ValueTask InitializeAsync()
    {
        if (Kubeconfig == "")
        {
            return;
        }

        _client = new Kubernetes(KubernetesClientConfiguration.BuildConfigFromConfigFile(Kubeconfig));
        var node = (await _client.CoreV1.ListNodeAsync()).Items.Single();
        var ipv6 = node.Status.Addresses.Any(address => address.Address.Contains(':'));
        var id = Guid.NewGuid().ToString("N")[..6];
        TestNamespace meshed = new(_client, $"meshed-{id}", meshed: true), unmeshed = new(_client, $"unmeshed-{id}", meshed: false);
        _namespaces = [meshed, unmeshed];

        // The rows await this, because xunit does not dispose a fixture whose initialization failed.
        var deployed = Task.WhenAll(_namespaces.Select(ns => Workloads.DeployAsync(ns, ipv6)));
        foreach (var row in Selected.Where(row => ipv6 || !row.NeedsIPv6))
        {
            _rows.Add(row.Name, CompareAsync(row));
        }

        async Task<Outcome[]> CompareAsync(Row row)
        {
            await _slots.WaitAsync();
            try
            {
                await deployed;
                var sides = _namespaces.Where(ns => ns.Meshed || !row.MeshOnly).Select(ns => new Side(row, ns, unmeshed));
                return await Task.WhenAll(sides.Select(side => RunAsync(row, side)));
            }
            finally
            {
                _slots.Release();
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (Setting("KEEP") == "")
        {
            await Task.WhenAll(_namespaces.Select(ns => ns.DeleteAsync()));
        }

        _client?.Dispose();
    }

    internal Task<Outcome[]> OutcomesAsync(string row)
    {
        Assert.SkipWhen(_client is null, "needs the local cluster: run make e2e-k8s or eng/k8s/compare.sh");
        Assert.SkipUnless(_rows.ContainsKey(row), "the cluster has no IPv6, because the kernel lacks it");
        return _rows[row];
    }

    private static async Task<Outcome> RunAsync(Row row, Side side)
    {
        var clock = Stopwatch.StartNew();
        var failure = await Record.ExceptionAsync(() => row.RunAsync(side));
        return new Outcome(side.Namespace.Name, clock.Elapsed, failure?.Message);
    }

    private static string Setting(string name) => Environment.GetEnvironmentVariable($"COMPARISON_{name}") ?? "";

    internal sealed record Outcome(string Namespace, TimeSpan Duration, string? Failure);
}
