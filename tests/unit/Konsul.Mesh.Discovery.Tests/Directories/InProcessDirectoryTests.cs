using Konsul.Mesh.Model.Catalog;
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
        mesh.Mesh.Register("web", 8003, node: "n1");
        mesh.Mesh.Register("web", 8003, node: "n2");
        var catalog = mesh.Mesh.Store.View.Catalog;
        var proxy = catalog.Instance("n1", TestMesh.SidecarOf("web"))!;
        var marked = proxy with { Meta = proxy.Meta.Add(InProcessProxy.MetaKey, InProcessProxy.AspNetCore) };
        mesh.Mesh.Apply(new Register { Node = catalog.Node("n1")!, Services = [marked] });
        mesh.GrantRead("n1", ns: _ => false, service: "api");
        await mesh.StartAsync();

        var library = await mesh.ConnectAsync("n1", "web");
        var sidecar = await mesh.ConnectAsync("n2", "web");

        Assert.Equal(["api"], Listed(library));
        Assert.Empty(Listed(sidecar));
        mesh.GrantRead("n1", ns: _ => true);
        await Eventually.TrueAsync(() => Listed(library) is ["api", "payroll", "web"], () => string.Join(' ', Listed(library)));
    }

    private static string[] Listed(TestProxy proxy) =>
        [.. proxy.Client.State.Configuration.Directory!.Entries.Select(entry => entry.Service).Order()];
}
