using System.Collections.Concurrent;
using k8s.Models;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Cni;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.TestKit;
using Microsoft.Win32.SafeHandles;

namespace Konsul.Mesh.Kubernetes.Tests.Cni;

/// <summary>A node's pods and its /proc. A network namespace is a file that holds its name. cni-scenario.sh uses real ones.</summary>
internal sealed class FakeNode : IPodFirewall, IDisposable
{
    public const string Request =
        """{"proxyUid":5995,"excludeInboundPorts":[20200],"excludeOutboundPorts":[],"excludeOutboundCidrs":[],"excludeUids":[]}""";

    private readonly TemporaryFolder _folder = new();

    public FakeNode() => Start(1, "/init.scope", "node");

    public ResourceCache<V1Pod> Pods { get; } = new();

    public NodeProcesses Processes => new(_folder.Path);

    /// <summary>The namespaces to which rules were applied, in order.</summary>
    public ConcurrentQueue<string> Captured { get; } = new();

    public string? Refusal { get; set; }

    public static V1Pod Pod(string name, string? request = Request, string node = "node") => new()
    {
        Metadata = new() { Name = name, NamespaceProperty = "shop", Uid = Guid.NewGuid().ToString() },
        Spec = new()
        {
            NodeName = node,
            Containers = [new() { Name = "app" }],
            InitContainers = request is null
                ? null
                : [new() { Name = "konsul-proxy", Env = [new() { Name = "CNI_CAPTURE", Value = request }] }],
        },
    };

    public V1Pod Add(V1Pod pod)
    {
        Pods.Upsert(pod);
        return pod;
    }

    /// <returns>The file of the network namespace.</returns>
    public string Start(int id, string cgroup, string network, long startTime = 100)
    {
        var process = Directory.CreateDirectory(_folder.File($"{id}/ns")).Parent!.FullName;
        var file = _folder.File($"net-{network}");
        File.WriteAllText(file, network);
        File.CreateSymbolicLink($"{process}/ns/net", file);
        File.WriteAllText($"{process}/cgroup", $"0::{cgroup}\n");
        File.WriteAllText($"{process}/stat", $"{id} (a) S (b) S 1 1 1 0 -1 0 0 0 0 0 0 0 0 0 20 0 1 0 {startTime} 0 0\n");
        return file;
    }

    public void Stop(int id) => Directory.Delete(_folder.File($"{id}"), recursive: true);

    public Task<bool> HasRulesAsync(SafeFileHandle network, CancellationToken cancellation) =>
        Task.FromResult(Captured.Contains(NameOf(network)));

    public Task ApplyAsync(SafeFileHandle network, RedirectRules rules, CancellationToken cancellation)
    {
        Captured.Enqueue(Refusal is null ? NameOf(network) : throw new CniException(Refusal));
        return Task.CompletedTask;
    }

    public void Dispose() => _folder.Dispose();

    private static string NameOf(SafeFileHandle network)
    {
        var name = new byte[RandomAccess.GetLength(network)];
        RandomAccess.Read(network, name, 0);
        return System.Text.Encoding.UTF8.GetString(name);
    }
}
