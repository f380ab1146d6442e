using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Proxy.Sidecar.Joining;
using Konsul.Mesh.Proxy.Sidecar.Options;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Telemetry.Metrics;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Proxy.Tests.Joining;

/// <summary>Joining the mesh as an app would, without konsul-proxy around it.</summary>
public sealed class MeshMemberTests
{
    [Fact]
    public async Task Run_TwoMembersInOneProcess_JoinAndLeaveIndependently()
    {
        using var certificates = new CertFactory();
        await using var app = await FakeApp.SayingAsync("web");
        await using var one = await HostedMember.StartAsync(certificates, "w1", app.Port);
        await using var other = await HostedMember.StartAsync(certificates, "w2", app.Port);
        await Eventually.TrueAsync(() => one.Readiness.IsReady && other.Readiness.IsReady, () => "a member is not ready");

        await one.Server.RequestAsync("PUT /v1/agent/service/register", request => (string?)request.Json()["ID"] == "w1");
        Assert.Equal(certificates.Id("web"), one.Member.Identity.Current?.Id);
        Assert.Equal("web", one.Plane.Engine.Current.Service);
        Assert.NotSame(one.Member.Options.Engine.Buffers, other.Member.Options.Engine.Buffers);

        await one.LeaveAsync();

        await one.Server.RequestAsync("PUT /v1/agent/service/deregister/w1");
        Assert.True(one.Plane.Engine.Describe().Draining);
        Assert.False(other.Plane.Engine.Describe().Draining);
        Assert.True(other.Readiness.IsReady);
        Assert.DoesNotContain(other.Server.Requests, request => request.Line.Contains("deregister", StringComparison.Ordinal));
    }

    /// <summary>All that a host needs to do, and a server of its own.</summary>
    private sealed class HostedMember : IAsyncDisposable
    {
        private readonly MetricRegistry _registry = new(TimeProvider.System);
        private readonly CancellationTokenSource _leave = new();
        private Task _running = Task.CompletedTask;

        private HostedMember(FakeServer server, SidecarOptions options)
        {
            Server = server;
            var context = new MemberContext(NullLoggerFactory.Instance, new MeshMetrics(_registry), Readiness, TimeProvider.System);
            Member = new MeshMember(options, context);
            Plane = new ProxyDataPlane(Member);
        }

        public Readiness Readiness { get; } = new();

        public FakeServer Server { get; }

        public MeshMember Member { get; }

        public ProxyDataPlane Plane { get; }

        public static async Task<HostedMember> StartAsync(CertFactory certificates, string id, int appPort)
        {
            var server = await FakeServer.StartAsync(certificates);
            server.Resources = server.WebResources(FreePorts.Next(), appPort, FreePorts.Next());
            string[] arguments =
            [
                "sidecar", "--service", "web", "--service-id", id, "--service-port", $"{appPort}", "--server", server.Address,
                "--outbound-addr", "127.0.0.1:0", "--drain-timeout", "1s",
            ];
            var environment = new ProcessEnvironment(arguments, new Dictionary<string, string>(), Stream.Null, Stream.Null);
            var hosted = new HostedMember(server, SidecarOptions.From(ProxySchema.Create().Parse(environment).Values!));
            await hosted.Plane.StartAsync();
            hosted._running = hosted.Member.RunAsync(hosted.Plane, new MemberHooks(), hosted._leave.Token, forced: CancellationToken.None);
            return hosted;
        }

        public async Task LeaveAsync()
        {
            await _leave.CancelAsync();
            await _running.WaitAsync(Eventually.DefaultTimeout);
        }

        public async ValueTask DisposeAsync()
        {
            await LeaveAsync();
            await Plane.DisposeAsync();
            Member.Dispose();
            _leave.Dispose();
            _registry.Dispose();
            await Server.DisposeAsync();
        }
    }
}
