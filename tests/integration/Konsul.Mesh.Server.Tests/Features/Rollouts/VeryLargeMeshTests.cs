using Grpc.Core;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.Server.Tests.Features.Traffic;
using Konsul.Mesh.State.Rollouts;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Features.Rollouts;

/// <summary>Guarded changes in a mesh whose proxies usually sum four intervals in a report.</summary>
public sealed class VeryLargeMeshTests : GuardedServer
{
    private ReportPace Pace => Acl.Server.Server.Traffic.Pace;

    [Fact]
    public async Task Guard_AsksOnlyTheConcernedProxiesForEveryInterval_UntilItHasEnded()
    {
        await GrowAsync();
        await PassInLongReportsAsync(100, Calls(count: 1000), Calls("other", "unrelated"));
        await MustAsync("PUT /v1/catalog/register", """
            {'Node':'n','Address':'127.0.0.1','Service':{'Kind':'connect-proxy','Service':'web-proxy','Port':1,
             'Proxy':{'DestinationServiceName':'web'}}}
            """);
        var address = $"127.0.0.1:{Acl.Server.Server.GrpcPort}";
        using var link = new ServerLink(address, (_, leaf, _, _) => leaf is not null, TimeProvider.System);
        using var call = new Wire.V1.Traffic.TrafficClient(link.Invoker).Report(new AclCredential(AclServer.Root).Headers);
        await call.RequestStream.WriteAsync(new() { Node = new() { Node = "n", ProxyId = "web-proxy" }, Keepalive = new() });
        var first = await NextAsync(call.ResponseStream);
        Assert.Equal((5000U, 4U, 10_000U), (first.IntervalMs, first.IntervalsPerReport, first.Keepalive.IntervalMs));

        await GuardAsync(Router);

        // An older proxy takes a message with an interval and no keepalive for that of a server without keepalives.
        Assert.Equal(new ReportControl { IntervalsPerReport = 1 }, await NextAsync(call.ResponseStream));
        await PassAsync(60, Calls());
        Assert.Equal([1, 1, 4], "web api other".Split(' ').Select(Pace.IntervalsPerReport));
        await PassAsync(5, Calls());
        Assert.Equal(RolloutStatus.Passed, Current.Status);
        await PassAsync(20, Calls());
        Assert.Equal(4, Pace.IntervalsPerReport("web"));
    }

    [Fact]
    public async Task Guard_SteadyCallerOfABaselineOfLongReportsStops_IsInconclusive()
    {
        await GrowAsync();
        await WriteAsync(Intentions("{'Name':'web','Action':'allow'},{'Name':'job','Action':'allow'}"));
        await PassInLongReportsAsync(200, Calls(count: 1000), Calls("job", count: 200));

        // The next reports are almost due.
        await PassAsync(15);
        await GuardAsync(Router);
        await PassAsync(65, Calls());

        Assert.Equal(RolloutStatus.Inconclusive, Current.Status);
        Assert.Contains("steady caller", Current.Reason, StringComparison.Ordinal);
    }

    private static async Task<ReportControl> NextAsync(IAsyncStreamReader<ReportControl> controls)
    {
        Assert.True(await controls.MoveNext().WaitAsync(Eventually.DefaultTimeout));
        return controls.Current;
    }

    private async Task GrowAsync()
    {
        foreach (var transaction in VeryLargeFleet.Transactions())
            await MustAsync("PUT /v1/txn", transaction);

        // The proxies are counted at most every 5 s.
        await PassAsync(5);
    }
}
