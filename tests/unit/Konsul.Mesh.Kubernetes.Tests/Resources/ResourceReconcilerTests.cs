using System.Net;
using System.Text.Json.Nodes;
using System.Threading.Channels;
using k8s;
using Konsul.Mesh.Kubernetes.Resources;
using Konsul.Mesh.Kubernetes.Runtime;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Kubernetes.Tests.Resources;

public sealed class ResourceReconcilerTests
{
    /// <summary>The clock stands still, so only events can move the reconciler.</summary>
    [Fact]
    public async Task Events_ReachTheServersAndTheStatus_InEveryTerm()
    {
        var (mesh, api) = (new ResourceHarness(), new StatusRecorder());
        using var kubernetes = new k8s.Kubernetes(new KubernetesClientConfiguration { Host = "http://127.0.0.1" }, api);
        using var server = new ServerClient(mesh.Server, new Uri("http://127.0.0.1"), () => null, mesh.Time);
        var reconciler = new ResourceReconciler(
            mesh.Cache, mesh.Gateways, server, kubernetes, () => new(), ResourceHarness.Release, mesh.Time, NullLogger.Instance);
        foreach (var name in (string[])["first", "second"])
        {
            using var term = new CancellationTokenSource(TimeSpan.FromMinutes(2));
            var running = reconciler.RunAsync(term.Token);
            var path = $"/apis/gateway.networking.k8s.io/v1/namespaces/prod/httproutes/{name}/status";

            mesh.Apply("HTTPRoute", name, $"{{parentRefs: [{{group: '', kind: Service, name: {name}}}]}}");
            await api.WaitAsync(path, "NoMatchingParent", term.Token);
            mesh.AddService(name);
            await api.WaitAsync(path, "Accepted", term.Token);

            await term.CancelAsync();
            await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            Assert.False(running.IsFaulted, running.Exception?.ToString());
            Assert.Contains($"service-router prod/{name}", mesh.Server.Keys);
        }
    }

    private sealed class StatusRecorder : DelegatingHandler
    {
        private readonly Channel<(string Path, string? Reason)> _patches = Channel.CreateUnbounded<(string, string?)>();

        public async Task WaitAsync(string path, string reason, CancellationToken cancellationToken)
        {
            while (await _patches.Reader.ReadAsync(cancellationToken) != (path, reason))
            {
            }
        }

        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            var patch = JsonNode.Parse(await request.Content!.ReadAsStringAsync(cancellationToken))!;
            var accepted = patch["status"]!["parents"]![0]!["conditions"]![0]!;
            _patches.Writer.TryWrite((request.RequestUri!.AbsolutePath, (string?)accepted["reason"]));
            return new HttpResponseMessage(HttpStatusCode.OK) { Content = new StringContent("{}") };
        }
    }
}
