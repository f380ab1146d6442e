using Konsul.Mesh.Settings.Tests.Harness;
using Konsul.Mesh.Settings.Tests.Vocabulary;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Instance;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Outcome;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Request;

namespace Konsul.Mesh.Settings.Tests;

/// <summary>Every pair of protocols that a caller and a destination can declare. An empty protocol is undeclared.</summary>
public sealed class ProtocolPairTests(Apps apps) : IClassFixture<Apps>
{
    private const string DenyOnePath =
        "service-intentions api Sources: [{Name: web, Permissions: [{Action: deny, HTTP.PathPrefix: /no}]}];";

    private static readonly string[] Protocols = ["", "tcp", "http", "http2", "grpc"];
    private static readonly Cell[] Destinations = [Cell.Local, Cell.Remote, Cell.External, Cell.RemoteExternal];

    public static MatrixTheoryData<string, string> Pairs => new(Protocols, Protocols);

    public static TheoryData<string> Declarations => new(Protocols);

    [Theory]
    [InlineData("", "http")]
    [InlineData("http", "tcp")]
    [InlineData("tcp", "grpc")]
    public Task SamplePair_ReachesTheAppUnderItsIntentions(string caller, string destination) =>
        Sidecar_ReachesTheAppUnderItsIntentions(caller, destination);

    [Theory]
    [MemberData(nameof(Pairs))]
    [Trait("Suite", "long")]
    public Task Sidecar_ReachesTheAppUnderItsIntentions(string caller, string destination) =>
        Assert.AllAsync(Cells(Cell.Sidecar, caller, destination), cell => AssertCallsAsync(cell, Upstream(caller), destination));

    [Theory]
    [MemberData(nameof(Declarations))]
    [Trait("Suite", "long")]
    public Task IngressTcpListener_ReachesTheAppUnderItsIntentions(string destination) => Assert.AllAsync(
        Cells(Cell.Ingress, "tcp", destination),
        cell => AssertCallsAsync(
            cell,
            "ingress-gateway web Listeners: [{Port: $port, Protocol: tcp, Services: [{Name: api}]}];"
            + ((cell & Cell.AnyRemote) != 0 ? "service-resolver api Failover.*.Datacenters: [dc2];" : ""),
            destination));

    [Theory]
    [InlineData("http", "tcp")]
    [InlineData("tcp", "http")]
    public Task SidecarWithoutKmux_ReachesTheAppUnderItsIntentions(string caller, string destination) =>
        AssertCallsAsync(Cell.Http1 | Cell.Sidecar | Cell.Local, Upstream(caller), destination, usesKmux: false);

    [Theory]
    [InlineData("http", "tcp")]
    [InlineData("tcp", "http")]
    public async Task InstanceWithoutItsApp_CostsNoCall(string caller, string destination)
    {
        await using var mesh = new TestMesh(apps, new Row(""), Cell.Http1 | Cell.Sidecar | Cell.Local);
        mesh.Write(new EntryText($"{Upstream(caller)} service-defaults api Protocol: {destination}", mesh.Expand));
        mesh.RegisterAll();
        mesh.Add("down", "api", mesh.Port("closed"));
        await mesh.PushAsync();
        using var client = new Caller(apps, mesh, isControl: false);

        await client.AssertAsync(Calls(8).WithMethod("POST").AllReach(FirstApi));
    }

    private static bool IsHttp2(string protocol) => protocol is "http2" or "grpc";

    private static string Upstream(string protocol) =>
        protocol == "" ? "" : $"service-defaults web UpstreamConfig.Overrides: [{{Name: api, Protocol: {protocol}}}];";

    /// <summary>An HTTP/1.1 app, unless a declaration makes it get HTTP/2, and a gRPC app.</summary>
    private static IEnumerable<Cell> Cells(Cell kind, string caller, string destination) =>
        from traffic in new[] { Cell.Http1, Cell.Grpc }
        where traffic == Cell.Grpc || !(IsHttp2(destination) || (destination == "tcp" && IsHttp2(caller)))
        from place in Destinations
        select traffic | kind | place;

    private async Task AssertCallsAsync(Cell cell, string callerEntries, string destination, bool usesKmux = true)
    {
        var hasRequests = destination is not ("" or "tcp");
        var entries = callerEntries
            + (destination == "" ? "" : $"service-defaults api Protocol: {destination};")
            + (hasRequests ? DenyOnePath : "")
            + ((cell & Cell.AnyExternal) != 0 ? "terminating-gateway egress Services: [{Name: api}];" : "")
            + "proxy-defaults global MeshGateway.Mode: local";
        await using var mesh = new TestMesh(apps, new Row(""), cell);
        mesh.Write(new EntryText(entries, mesh.Expand));
        mesh.RegisterAll();
        if (!usesKmux)
            await mesh.StartCallerAsync(new() { InstanceId = "web", EventLoops = 1, UseKmux = false });
        await mesh.PushAsync();
        using var client = new Caller(apps, mesh, isControl: false);

        await client.AssertAsync(
            Call().Reaches(FirstApi),
            Call("/no").Gets(hasRequests ? Status(403) : ServedBy(FirstApi)),
            Call().WithMethod("POST").Reaches(FirstApi));
    }
}
