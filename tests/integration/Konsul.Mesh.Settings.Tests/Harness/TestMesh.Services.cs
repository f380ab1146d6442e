using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Settings.Tests.Vocabulary;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Telemetry.Metrics;
using Konsul.Mesh.TestKit;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Settings.Tests.Harness;

/// <summary>For tests that bring their own apps.</summary>
internal sealed partial class TestMesh
{
    /// <summary>The warnings of the proxy that <see cref="StartCallerAsync"/> starts.</summary>
    public RecordingLogger CallerLog { get; } = new(LogLevel.Warning);

    /// <summary>Registers an app with a sidecar in dc1.</summary>
    public void Add(string node, string service, int port) => Register(
        "dc1", new ServiceInstance { Node = node, Id = "app", Name = service, Address = Loopback, Port = port },
        SidecarOf(node, service, port));

    /// <summary>Call before the first push.</summary>
    public Task StartCallerAsync(ProxyEngineOptions options)
    {
        var metrics = new MetricRegistry(TimeProvider.System);
        var identity = new StaticIdentitySource(apps.Credentials.Identity("dc1", "web"));
        options = options with { Buffers = _memories.Add(cell.HasFlag(Cell.Ingress) ? "gateway" : "sidecar") };
        var engine = new ProxyEngine(options, identity, CallerLog.AsFactory(), new MeshMetrics(metrics), random: new SeededRandom(1));
        _running["web"] = (engine, metrics);
        return engine.StartAsync();
    }

    public IEnumerable<SettingError> SettingErrorsOf(string proxy) => _running[proxy].Engine.FindSettingErrors();

    public async Task<string> MetricsAsync(string proxy) => (await MetricsPage.ScrapeAsync(_running[proxy].Metrics)).ToString();
}
