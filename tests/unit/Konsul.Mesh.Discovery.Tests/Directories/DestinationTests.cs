using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Discovery.Tests.Directories;

public sealed class DestinationTests
{
    [Theory]
    [InlineData("pay")]
    [InlineData("*")]
    public async Task Destination_OnAnOpenStream_FollowsEveryInputAndSurvivesAnOutage(string link)
    {
        using var folder = new TemporaryFolder();
        await using var mesh = new DirectoryMesh();
        mesh.Mesh.Register("web", 8080);
        await mesh.StartAsync();
        var web = await mesh.ConnectAsync("n1", "web", folder.Path);

        Define("a.test");
        mesh.Configure($"'Kind':'terminating-gateway','Name':'out','Services':[{{'Name':'{link}'}}]");
        await UntilAsync("a.test 0");
        var gateway = new ServiceInstance { Node = "n2", Id = "out", Name = "out", Kind = ServiceKind.TerminatingGateway, Port = 8443 };
        mesh.Mesh.Apply(new Register { Node = new Node { Name = "n2", Address = "192.0.2.1" }, Services = [gateway] });
        await UntilAsync("a.test 1");
        mesh.Mesh.Register("pay", 8081);
        await UntilAsync("");
        mesh.Mesh.Deregister("pay");
        await UntilAsync("a.test 1");
        mesh.Configure("'Kind':'service-defaults','Name':'pay'");
        await UntilAsync("");
        Define("b.test");
        await UntilAsync("b.test 1");

        await mesh.StopAsync();
        web = await mesh.ConnectAsync("n1", "web", folder.Path);
        Assert.Equal("b.test 1", Routes());

        void Define(string host) =>
            mesh.Configure($"'Kind':'service-defaults','Name':'pay','Destination':{{'Addresses':['{host}'],'Port':80}}");

        Task UntilAsync(string expected) => Eventually.TrueAsync(() => Routes() == expected, Routes);

        string Routes() => string.Concat(web.Snapshot.Inbound!.Capture!.Destinations
            .Select(r => $"{r.Destination.OnlyHost} {web.Snapshot.Endpoints[r.Cluster].Length}"));
    }
}
