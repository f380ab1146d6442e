using System.Net;
using Konsul.Mesh.Proxy.Tests;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;

namespace Konsul.Mesh.Server.Tests.Features.Peerings;

/// <summary>
/// Two meshes with real proxies, shared by the tests of one class. In east, api (HTTP) and db (TCP) are behind a mesh gateway. In west,
/// web has both as upstreams. Each test first sets the peering, exports and peer intention that it needs, so they run in any order.
/// </summary>
public sealed class PeeredServices : IAsyncLifetime
{
    /// <summary>Each resembles west's web, and none of them is it.</summary>
    private static readonly string[] OtherAllowedSources = ["web", "*", "*/*", "web@north"];

    private readonly TcpEcho _db = TcpEcho.Start();
    private FakeApp _api = null!;
    private bool _isPeered;

    /// <summary>The port of web's upstream api.</summary>
    internal int ApiPort { get; } = FreePorts.Next();

    /// <summary>The port of web's upstream db.</summary>
    internal int DbPort { get; } = FreePorts.Next();

    internal PeeredMesh East { get; private set; } = null!;

    internal PeeredMesh West { get; private set; } = null!;

    internal RunningProxy ApiSidecar { get; private set; } = null!;

    public async ValueTask InitializeAsync()
    {
        East = await PeeredMesh.StartAsync();
        West = await PeeredMesh.StartAsync();
        _api = await FakeApp.SayingAsync("east");
        await Task.WhenAll(OtherAllowedSources.Select(source => East.SetIntentionAsync(source, "api", "allow")));
        await East.AddGatewayAsync();
        ApiSidecar = await East.AddSidecarAsync("api", _api.Port);
        await East.AddSidecarAsync("db", _db.Port, "--protocol", "tcp");
        await West.AddSidecarAsync("web", _api.Port, "--upstream", $"api@east:{ApiPort}", "--upstream", $"db.svc.east.peer:{DbPort}");
    }

    public async ValueTask DisposeAsync()
    {
        await West.DisposeAsync();
        await East.DisposeAsync();
        await _api.DisposeAsync();
        await _db.DisposeAsync();
    }

    /// <summary>Keeps the peering if there is one.</summary>
    internal async Task PeerAsync()
    {
        if (!_isPeered)
        {
            await UnpeerAsync();
            await West.DialAsync(East, address: null);
            _isPeered = true;
        }
    }

    /// <summary>Deletes whatever either side has of the peering.</summary>
    internal async Task UnpeerAsync()
    {
        await DeletePeeringAsync(West, "east");
        await DeletePeeringAsync(East, "west");
    }

    internal async Task DeletePeeringAsync(PeeredMesh mesh, string peer)
    {
        _isPeered = false;
        var path = $"/v1/peering/{peer}";
        if ((await mesh.SendAsync("GET", path)).Status != HttpStatusCode.NotFound)
        {
            await mesh.Acl.MustAsync("DELETE", path);
        }
    }

    /// <summary>Exports api and db to west, and allows its web to call both.</summary>
    internal async Task ExportAndAllowAsync()
    {
        await East.ExportAsync("west", "api", "db");
        await East.SetIntentionAsync("peer:west/web", "*", "allow");
    }

    /// <summary>Leaves only the intentions of <see cref="OtherAllowedSources"/>.</summary>
    internal Task RemovePeerIntentionAsync() => East.Acl.MustAsync("DELETE", "/v1/config/service-intentions/*");

    /// <summary>Sets everything that a call needs, and returns once one has succeeded.</summary>
    internal async Task MakeCallsSucceedAsync()
    {
        await PeerAsync();
        await ExportAndAllowAsync();
        await PeeredMesh.UntilCallAsync(ApiPort, "^200 east");
    }
}
