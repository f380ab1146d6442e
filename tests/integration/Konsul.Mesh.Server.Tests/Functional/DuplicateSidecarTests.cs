using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.Sidecar.Options;
using Konsul.Mesh.Proxy.Sidecar.Registration;
using Konsul.Mesh.TestKit;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Server.Tests.Functional;

/// <summary>Two proxies that register one instance. Each has its own clock, so the test decides whose heartbeat is next.</summary>
public sealed class DuplicateSidecarTests : IAsyncLifetime
{
    private readonly ManualTimeProvider _time = new();
    private TestServer _server = null!;
    private ServerPool _pool = null!;

    private int? Port => _server.Server.State.Catalog.Instance("same", "api-sidecar-proxy")?.Port;

    public async ValueTask InitializeAsync()
    {
        _server = await TestServer.StartAsync(_time);
        var (address, log) = (new HostPort("127.0.0.1", _server.Server.GrpcPort), NullLogger.Instance);
        _pool = new ServerPool([address], new ServerTrust(null, null, _time, log), null, TimeProvider.System, log) { Node = "same" };
        await Eventually.HoldsAsync("the server is trusted", () => _pool.EnsureTrustAsync(CancellationToken.None));
    }

    public async ValueTask DisposeAsync()
    {
        _pool.Dispose();
        await _server.DisposeAsync();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task OtherInboundPort_TheOlderStandsBy_UntilTheNewerIsGone(bool exits)
    {
        var (older, newer) = (new Twin(_pool, 21000), new Twin(_pool, 21001));
        await AlternateAsync(older, newer);

        await older.StepAsync();
        Assert.Equal((21001, null), (Port, newer.Registration.Rejection));
        Assert.Contains("127.0.0.1:21001", older.Registration.Rejection, StringComparison.Ordinal);
        await older.Registration.DeregisterAsync(CancellationToken.None);
        Assert.Equal(21001, Port);

        await (exits ? newer.Registration.DeregisterAsync(CancellationToken.None) : _time.AdvanceUntilAsync(
            "the instance is silent", TimeSpan.FromSeconds(1),
            () => _server.Server.State.Catalog.Check("same", "konsul-app:api")?.Status != CheckStatus.Passing));
        await older.StepAsync();
        Assert.Equal((21000, null), (Port, older.Registration.Rejection));
    }

    [Fact]
    public async Task HotRestart_WithAnotherProtocol_NeitherStandsBy()
    {
        var (parent, child) = (new Twin(_pool, 21000), new Twin(_pool, 21000));
        child.Registration.Change("http", []);

        await AlternateAsync(parent, child);

        Assert.Equal((null, null), (parent.Registration.Rejection, child.Registration.Rejection));
    }

    private static async Task AlternateAsync(Twin first, Twin second)
    {
        for (var round = 0; round < 5; round++)
        {
            await first.StepAsync();
            await second.StepAsync();
        }
    }

    private sealed class Twin
    {
        private readonly ManualTimeProvider _clock = new();
        private volatile TaskCompletionSource<string?>? _probe;

        public Twin(ServerPool pool, int port)
        {
            var service = new ServiceOptions("api", null, 9001, null, "auto", []);
            var api = new ServerApi(pool, "", _clock);
            Registration = new SelfRegistration(service, "api", HostAddress.Configured("127.0.0.1"), port, api, _clock, NullLogger.Instance)
            {
                OnRegistered = _ => { },
                Unavailability = () => null,
                Probe = (_, _, _) => (_probe = new()).Task,
            };
            _ = Registration.RunAsync(CancellationToken.None);
        }

        public SelfRegistration Registration { get; }

        /// <summary>Runs the loop from one probe to the next.</summary>
        public Task StepAsync()
        {
            var probe = _probe!;
            _clock.Advance(TimeSpan.FromSeconds(2));
            Registration.Wake();
            probe.SetResult(null);
            return Eventually.TrueAsync(() => _probe != probe, () => "no further probe");
        }
    }
}
