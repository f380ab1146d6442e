using Grpc.Core;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.Sidecar.Options;
using Konsul.Mesh.Proxy.Sidecar.Registration;
using Konsul.Mesh.Proxy.Sidecar.Reporting;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Wire.V1;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Server.Tests.Features.Fleet;

/// <summary>A proxy's registration and report stream against a real server with ACLs.</summary>
public sealed class KeepaliveTests : IAsyncLifetime
{
    private readonly ManualTimeProvider _serverTime = new();
    private readonly ManualTimeProvider _time = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly ProxyNode _node = new() { Node = "host", ProxyId = "shop/api-sidecar-proxy" };
    private TestServer _server = null!;
    private ServerPool _pool = null!;
    private SelfRegistration _registration = null!;
    private TrafficReporter _reporter = null!;
    private string _accessor = "";
    private volatile string? _problem;
    private int _acks;
    private int _probes;

    private CheckStatus Status => _server.Server.State.Catalog.StatusOf("host", "shop/api");

    public async ValueTask InitializeAsync()
    {
        _server = await TestServer.StartAsync(
            _serverTime, change: s => s with { AclEnabled = true, AclAllowsByDefault = false, ManagementToken = "root" });
        _server.Client.DefaultRequestHeaders.Add("X-Consul-Token", "root");
        (_accessor, var secret) = await TokenAsync("shop/api");
        var (address, log) = (new HostPort("127.0.0.1", _server.Server.GrpcPort), NullLogger.Instance);
        var trust = new ServerTrust(null, null, _serverTime, log);
        using (var first = new ServerPool([address], trust, null, TimeProvider.System, log))
            await Eventually.HoldsAsync("the server is trusted", () => first.EnsureTrustAsync(_stop.Token));

        _pool = new ServerPool([address], trust, secret, _time, log) { Node = "host" };
        _pool.Keepalive.Acknowledged += _ => Interlocked.Increment(ref _acks);
        var service = new ServiceOptions("shop/api", null, 9001, null, "auto", []);
        _registration = new SelfRegistration(
            service, "api", HostAddress.Configured("127.0.0.1"), 21000, new ServerApi(_pool, "shop", _time), _time, log)
        {
            OnRegistered = _ => { },
            Unavailability = () => null,
            Probe = (_, _, _) =>
            {
                Interlocked.Increment(ref _probes);
                return Task.FromResult(_problem);
            },
        };
        _ = _registration.RunAsync(_stop.Token);
        await _registration.Registered.WaitAsync(Eventually.DefaultTimeout);
        var target = new ReportTarget(_pool.Link(_pool.Preferred).Invoker, _pool.Credential, default);
        _reporter = new TrafficReporter(null, _node, _pool.Keepalive, () => target, _time, log);
        await UntilAsync("a keepalive is accepted", () => _pool.Keepalive.AcceptedFor > TimeSpan.Zero);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _reporter.DisposeAsync();
        _pool.Dispose();
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task NothingChanges_KeepalivesAloneKeepTheInstancePassing()
    {
        await UntilAsync("keepalives are periodic", () => _acks > 1);
        await StepAsync();
        var link = _pool.Link(_pool.Preferred);
        var lastOverHttp = link.LastHeartbeat;
        for (var i = 0; i < 15; i++)
        {
            await StepAsync();
            _serverTime.Advance(TimeSpan.FromSeconds(2));
        }

        Assert.Equal(CheckStatus.Passing, Status);
        Assert.Equal(lastOverHttp, link.LastHeartbeat);
        await _serverTime.AdvanceUntilAsync("silence is noticed", TimeSpan.FromSeconds(1), () => Status == CheckStatus.Critical);
        await UntilAsync("the proxy repairs its check", () => Status == CheckStatus.Passing);

        // The clock moves on only when the acknowledgment is current and no earlier round of the registration is still running.
        async Task StepAsync()
        {
            // A jump fires the keepalive at the end of the step. An acknowledgment from its middle would never count as current.
            _time.Jump(TimeSpan.FromSeconds(2));
            await Eventually.TrueAsync(() => _pool.Keepalive.AcceptedFor == _pool.Keepalive.HeartbeatValidity, () => "no acknowledgment");
            var probes = _probes;
            await Eventually.HoldsAsync("a new round begins", () =>
            {
                _registration.Wake();
                return Task.FromResult(_probes > probes);
            });
        }
    }

    [Fact]
    public async Task AppFails_IsReportedWithoutWaitingForAKeepalive()
    {
        _problem = "refused";
        _registration.Wake();

        await Eventually.TrueAsync(() => Status == CheckStatus.Critical, () => Status);
    }

    [Fact]
    public async Task Deregistered_TheProxyLearnsOfIt()
    {
        await _server.MustPutAsync("/v1/catalog/deregister", """{"Node":"host"}""");

        await UntilAsync("it stops", () => _registration.IsDeregistered);
    }

    [Fact]
    public async Task TokenIsDeleted_NoFurtherHeartbeatIsAccepted()
    {
        using var call = Open(_pool.Credential.Secret!);
        Assert.True(await IsAcceptedAsync(call, _pool.Keepalive.Heartbeat!));

        await _server.SendAsync("DELETE", $"/v1/acl/token/{_accessor}");

        var denial = await Assert.ThrowsAsync<RpcException>(() => IsAcceptedAsync(call, _pool.Keepalive.Heartbeat!));
        Assert.Equal(StatusCode.PermissionDenied, denial.StatusCode);
        await UntilAsync("the proxy is told", () => _registration.Rejection is not null);
    }

    [Fact]
    public async Task Heartbeat_DiffersFromTheCatalog_IsRefused()
    {
        using var call = Open(_pool.Credential.Secret!);
        var valid = _pool.Keepalive.Heartbeat!;
        Heartbeat[] others = [new(valid) { Passing = false }, new(valid) { Output = "other" }, new(valid) { ModifyIndex = 1 }, new()];
        foreach (var other in others)
            Assert.Equal((true, false), (await IsAcceptedAsync(call, valid), await IsAcceptedAsync(call, other)));
    }

    [Fact]
    public async Task Heartbeat_FromAProxyOfAnotherServiceUnderTheSidecarsId_IsRefused()
    {
        var valid = _pool.Keepalive.Heartbeat!;
        await _stop.CancelAsync();
        await _server.MustPutAsync("/v1/catalog/register?ns=shop", """
            {"Node":"host","Address":"127.0.0.1","Service":{"Kind":"connect-proxy","ID":"api-sidecar-proxy","Service":"web-sidecar-proxy",
             "Port":21000,"Proxy":{"DestinationServiceName":"web"}}}
            """);
        using var call = Open((await TokenAsync("shop/web")).Secret);

        var index = _server.Server.State.Catalog.Instance("host", _node.ProxyId)!.ModifyIndex;
        Assert.False(await IsAcceptedAsync(call, new Heartbeat(valid) { ModifyIndex = index }));
    }

    private AsyncDuplexStreamingCall<ProxyReport, ReportControl> Open(string secret) =>
        new Wire.V1.Traffic.TrafficClient(_pool.Link(_pool.Preferred).Invoker).Report(new AclCredential(secret).Headers);

    private async Task<bool> IsAcceptedAsync(AsyncDuplexStreamingCall<ProxyReport, ReportControl> call, Heartbeat heartbeat)
    {
        await call.RequestStream.WriteAsync(new ProxyReport { Node = _node, Keepalive = new() { Heartbeat = heartbeat } })
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Assert.True(await call.ResponseStream.MoveNext(CancellationToken.None));
        return call.ResponseStream.Current.Keepalive.HeartbeatAccepted;
    }

    private Task UntilAsync(string what, Func<bool> condition) => _time.AdvanceUntilAsync(what, TimeSpan.FromMilliseconds(250), condition);

    private async Task<(string Accessor, string Secret)> TokenAsync(string service)
    {
        var token = (await _server.MustPutAsync("/v1/acl/token", $$"""{"ServiceIdentities":[{"ServiceName":"{{service}}"}]}""")).Json;
        return (token.GetProperty("AccessorID").GetString()!, token.GetProperty("SecretID").GetString()!);
    }
}
