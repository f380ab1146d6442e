using Konsul.Mesh.State.Rollouts;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Features.Rollouts;

/// <summary>A guarded change of every service's protocol, while web calls an HTTP api and a db that does not speak HTTP.</summary>
public sealed class ProtocolGuardTests : GuardedServer
{
    private const string Change = "{'Kind':'proxy-defaults','Name':'global','Config':{'protocol':'http2'}}";

    private static EdgeReport Connections => new(Calls(to: "db", count: 0)) { Protocol = Protocol.Tcp, Connections = 50 };

    [Fact]
    public async Task Requests_ThatCannotBeParsed_RevertIt_AndTheCheckNamesTheCall()
    {
        await StartGuardAsync();

        await PassAsync(15, Calls(), new(Calls(to: "db", count: 50, errors: 50)) { Flags = { ["DPE"] = 50 } });

        Assert.Equal(RolloutStatus.Reverted, Current.Status);
        Assert.Contains("recent calls from web to db were not HTTP", await SendAsync("GET /v1/mesh/check"));
    }

    [Fact]
    public async Task Connections_ThatGetNoResponse_RevertIt()
    {
        await StartGuardAsync();

        await PassAsync(30, Calls(), new(Connections) { Outcomes = new() { Unanswered = 50 } });

        Assert.Equal((RolloutStatus.Reverted, "The affected calls regressed: unanswered."), (Current.Status, Current.Reason));
    }

    [Fact]
    public async Task Clients_ThatWaitForAGreeting_KeepItFromPassing()
    {
        await StartGuardAsync();

        await PassAsync(200, Calls());

        Assert.Equal(RolloutStatus.Inconclusive, Current.Status);
        Assert.StartsWith("The steady calls to a service", Current.Reason);
    }

    [Theory]
    [InlineData(0, RolloutStatus.Inconclusive)]
    [InlineData(50, RolloutStatus.Passed)]
    public async Task Connections_ThatStayOpenFromBefore_KeepItFromPassing_UnlessOthersSpeakHttp(ulong requests, RolloutStatus expected)
    {
        var pooled = new EdgeReport(Connections) { Connections = 0, Open = 1 };
        await WriteAsync("{'Kind':'service-defaults','Name':'api','Protocol':'http'}");
        await WriteAsync("{'Kind':'proxy-defaults','Name':'global','Config':{'protocol':'tcp'}}");
        await PassAsync(60, Calls(), pooled);
        await GuardAsync(Change);

        await PassAsync(200, Calls(), pooled, Calls(from: "job", to: "db", count: requests));

        Assert.Equal(expected, Current.Status);
    }

    private async Task StartGuardAsync()
    {
        await WriteAsync("{'Kind':'service-intentions','Name':'db','Sources':[{'Name':'web','Action':'allow'}]}");
        await PassAsync(60, Calls(), Connections);
        await GuardAsync(Change);
    }
}
