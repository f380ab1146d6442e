using Konsul.Mesh.Discovery.Directories;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Discovery.Tests.Directories;

public sealed class InProcessDirectoryTests
{
    /// <summary>Anyone may mark a registration, so the mark must reveal nothing that the token cannot read.</summary>
    [Fact]
    public async Task Directory_OfALibrary_AddsOnlyTheDeniedServicesThatItsTokenReads()
    {
        await using var mesh = new DirectoryMesh();
        mesh.Mesh.Register("api", 8001);
        mesh.Mesh.Register("payroll", 8002);
        RegisterCallers(mesh);
        mesh.GrantRead("n1", ns: _ => false, service: "api");
        await mesh.StartAsync();

        var library = await mesh.ConnectAsync("n1", "web");
        var sidecar = await mesh.ConnectAsync("n2", "web");

        Assert.Equal(["api"], Listed(library));
        Assert.Empty(Listed(sidecar));
        mesh.GrantRead("n1", ns: _ => true);
        await Eventually.TrueAsync(() => Listed(library) is ["api", "payroll", "web"], () => string.Join(' ', Listed(library)));
    }

    [Fact]
    public async Task Directory_OfALibrary_HasTheServicesWithoutInstances()
    {
        await using var mesh = new DirectoryMesh();
        mesh.Options = mesh.Options with { DefaultAllow = true };
        RegisterCallers(mesh);
        await mesh.StartAsync();
        mesh.Mesh.Register("departed", 8001);
        mesh.Mesh.Deregister("departed");
        mesh.Mesh.Intend("web", "intended", IntentionAction.Allow);
        mesh.Mesh.Intend("web", "*", IntentionAction.Allow);
        mesh.Configure("'Kind': 'service-defaults', 'Name': 'outside', 'Destination': {'Addresses': ['a.test'], 'Port': 443}");

        var library = await mesh.ConnectAsync("n1", "web");
        var sidecar = await mesh.ConnectAsync("n2", "web");

        Assert.Equal(["departed", "intended", "web"], Listed(library));
        Assert.Empty(Listed(sidecar));
        mesh.Configure("'Kind': 'service-defaults', 'Name': 'configured', 'Protocol': 'http'");
        await UntilListedAsync(library, "configured departed intended web");

        // Its callers still reach it through DNS, until it gets a proxy.
        var node = mesh.Mesh.Store.View.Catalog.Node("n1")!;
        mesh.Mesh.Apply(new Register { Node = node, Services = [new ServiceInstance { Node = "n1", Id = "bare", Name = "intended" }] });
        await UntilListedAsync(library, "configured departed web");
    }

    [Fact]
    public void Departures_AreForgottenAfterADayOrBeyondTheBound()
    {
        var time = new ManualTimeProvider();
        var absent = new AbsentServices(time);
        var view = new TestMesh().Store.View;
        for (var i = 0; i <= AbsentServices.MaxDeparted; i++)
        {
            absent.RecordDeparture($"s{i}");
        }

        Assert.Equal(["s0"], absent.Expire());
        time.Advance(AbsentServices.Retention);
        absent.RecordDeparture("s1");
        time.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal(AbsentServices.MaxDeparted - 1, absent.Expire().Count);
        Assert.True(absent.Contains(view, "s1"));
        Assert.False(absent.Contains(view, "s2"));
    }

    /// <summary>The service web has the library on n1, and a sidecar on n2.</summary>
    private static void RegisterCallers(DirectoryMesh mesh)
    {
        mesh.Mesh.Register("web", 8003, node: "n1");
        mesh.Mesh.Register("web", 8003, node: "n2");
        var catalog = mesh.Mesh.Store.View.Catalog;
        var proxy = catalog.Instance("n1", TestMesh.SidecarOf("web"))!;
        var marked = proxy with { Meta = proxy.Meta.Add(InProcessProxy.MetaKey, InProcessProxy.AspNetCore) };
        mesh.Mesh.Apply(new Register { Node = catalog.Node("n1")!, Services = [marked] });
    }

    private static Task UntilListedAsync(TestProxy proxy, string services) =>
        Eventually.TrueAsync(() => string.Join(' ', Listed(proxy)) == services, () => string.Join(' ', Listed(proxy)));

    private static string[] Listed(TestProxy proxy) =>
        [.. proxy.Client.State.Configuration.Directory!.Entries.Select(entry => entry.Service).Order()];
}
