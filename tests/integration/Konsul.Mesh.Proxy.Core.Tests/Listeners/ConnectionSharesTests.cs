using System.Net;
using Konsul.Mesh.Proxy.Core.Listeners;

namespace Konsul.Mesh.Proxy.Core.Tests.Listeners;

public sealed class ConnectionSharesTests
{
    private readonly ConnectionShares _shares = new();
    private readonly List<string> _displaced = [];

    [Fact]
    public void Client_ThatHoldsTheMost_IsRefusedUntilOneOfItsConnectionsEnds()
    {
        var held = Enumerable.Range(0, 10).Select(i => Add(1, $"a{i}", isShort: false)).ToList();

        Assert.Null(Add(1, "refused", isShort: true));
        held[0]!.Dispose();
        Assert.NotNull(Add(1, "in its place", isShort: true));
        Assert.Null(Add(1, "refused", isShort: true));
        Assert.NotNull(Add(1, "with memory", isShort: false));
        Assert.Empty(_displaced);
    }

    [Fact]
    public void OtherClient_DisplacesTheNewestConnections_UpToAnEqualShare()
    {
        var held = Enumerable.Range(0, 6).Select(i => Add(1, $"a{i}", isShort: false)).ToList();

        var admitted = Enumerable.Range(0, 6).Count(i => Add(2, $"b{i}", isShort: true) is not null);
        held[5]!.Dispose();

        Assert.Equal(3, admitted);
        Assert.Equal(["a5", "a4", "a3"], _displaced);
        Assert.Null(Add(2, "refused", isShort: true));
    }

    [Fact]
    public void Clients_WithoutAnyCapacity_GetOneConnectionEachUpToABound()
    {
        var admitted = Enumerable.Range(0, 200).Count(i => Add(i / 2, "", isShort: true) is not null);

        Assert.Equal(32, admitted);
    }

    [Fact]
    public void Displace_ClosesTheNewestConnectionsOfTheLargestClients()
    {
        Array.ForEach("a0 a1 a2 a3 b0 b1 c0".Split(' '), name => Add(name[0], name, isShort: false));

        _shares.Displace(4 * ConnectionShares.TlsCost);

        Assert.Equal(["a1", "a2", "a3", "b1"], _displaced.Order());
        Assert.Null(Add('a', "refused", isShort: true));
    }

    private IDisposable? Add(int client, string name, bool isShort) =>
        _shares.TryAdd(new ClientKey(new IPAddress(client)), ConnectionShares.TlsCost, isShort, () => _displaced.Add(name));
}
