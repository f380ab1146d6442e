using System.Security.Cryptography;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Cluster;
using static Konsul.Mesh.State.Tests.StoreFixture;

namespace Konsul.Mesh.State.Tests.Catalog;

public sealed class VirtualAddressTests
{
    private readonly StoreFixture _fixture = new();

    private CatalogView Catalog => _fixture.View.Catalog;

    [Fact]
    public void AssignVirtualAddresses_ServicesThatAreThere_GetOneEachAndTheirSidecarsCarryIt()
    {
        _fixture.Register(Sidecar("api"));
        _fixture.Register(Sidecar("api", node: "n2"));
        _fixture.Register(Service("db"));
        Assert.Null(Catalog.VirtualAddress("api"));

        _fixture.Do(new AssignVirtualAddresses());
        _fixture.Register(Service("native") with { ConnectNative = true });

        Assert.Equal([Shown("api"), Shown("api")], Catalog.ConnectInstances("api").Select(Tagged));
        Assert.Equal(new ServiceAddress(Shown("native"), 80), Catalog.Instance("n1", "native")!.TaggedAddresses[VirtualAddresses.Tag]);
        Assert.All([Shown("api"), Shown("native")], a => Assert.InRange(int.Parse(a.Split('.')[0]), 240, 255));
        Assert.NotEqual(Shown("api"), Shown("native"));
        Assert.Null(Catalog.VirtualAddress("db"));
        Assert.False(_fixture.Do(new AssignVirtualAddresses()).Changed);
    }

    [Fact]
    public void Register_WhatAClientReadBefore_ChangesNothing()
    {
        _fixture.Do(new AssignVirtualAddresses());
        _fixture.Register(Sidecar("api", port: 21000));
        var read = Catalog.ConnectInstances("api").Single();

        Assert.False(_fixture.Register(Sidecar("api", port: 21000)).Changed);
        Assert.False(_fixture.Register(read).Changed);
    }

    [Fact]
    public void Deregister_TheLastOfAService_FreesItsAddressForTheSameName()
    {
        _fixture.Do(new AssignVirtualAddresses());
        _fixture.Register(Sidecar("api"));
        var address = Shown("api");

        _fixture.Do(new Deregister { Node = "n1" });

        Assert.Null(Catalog.VirtualAddress("api"));
        Assert.Equal(address, Catalog.MeshAddress("api")!.ToString());
        _fixture.Register(Sidecar("api"));
        Assert.Equal(address, Shown("api"));
    }

    [Fact]
    public void Register_TwoNamesThatLeadToOneAddress_GetTwoAndKeepThemThroughASnapshot()
    {
        var (first, second) = NamesOfOneAddress();
        _fixture.Do(new AssignVirtualAddresses());
        _fixture.Register(Sidecar(first));
        _fixture.Register(Sidecar(second, node: "n2"));
        var (one, other) = (Shown(first), Shown(second));

        using var stream = new MemoryStream();
        StateStore.WriteSnapshot(_fixture.View, stream);
        stream.Position = 0;
        _fixture.Store.Restore(stream);
        _fixture.Register(Sidecar(second, node: "n3"));

        Assert.NotEqual(one, other);
        Assert.Equal((one, other), (Shown(first), Shown(second)));
        Assert.All(Catalog.ConnectInstances(second), i => Assert.Equal(other, Tagged(i)));
    }

    [Fact]
    public void RestoreStaged_StateOfATimeWithoutAddresses_GetsThem()
    {
        var old = new StoreFixture();
        old.Register(Sidecar("api"));
        using var stream = new MemoryStream();
        StateStore.WriteSnapshot(old.View, stream);
        _fixture.Do(new AssignVirtualAddresses());

        _fixture.Do(new StagePiece { Upload = "u", Number = 0, Bytes = stream.ToArray() });
        _fixture.Do(new RestoreStaged { Upload = "u", Pieces = 1, Sha256 = Convert.ToHexStringLower(SHA256.HashData(stream.ToArray())) });

        Assert.Equal(Shown("api"), Tagged(Catalog.ConnectInstances("api").Single()));
    }

    private static (string First, string Second) NamesOfOneAddress()
    {
        var tables = CatalogTables.Empty with { Virtual = CatalogTables.NoVirtual };
        var seen = new Dictionary<string, string>();
        for (var i = 0; ; i++)
        {
            var address = VirtualAddresses.Next(tables, $"s{i}").ToString();
            if (!seen.TryAdd(address, $"s{i}"))
            {
                return (seen[address], $"s{i}");
            }
        }
    }

    [Fact]
    public void AssignManualAddresses_OneThatAnotherServiceHas_MovesToThisOne()
    {
        _fixture.Do(new AssignManualAddresses { Service = "old", Addresses = ["10.0.0.1", "10.0.0.2"] });

        var moved = _fixture.Do(new AssignManualAddresses { Service = "api", Addresses = ["10.0.0.2"] });

        Assert.Equal(["old"], moved.UnassignedFrom);
        Assert.Equal(["10.0.0.1"], Catalog.ManualAddresses("old"));
        Assert.Equal(["10.0.0.2"], Catalog.ManualAddresses("api"));
        Assert.False(_fixture.Do(new AssignManualAddresses { Service = "api", Addresses = ["10.0.0.2"] }).Changed);

        _fixture.Do(new AssignManualAddresses { Service = "api" });
        Assert.Empty(Catalog.ManualAddresses("api"));
    }

    private static string Tagged(ServiceInstance instance) => instance.TaggedAddresses[VirtualAddresses.Tag].Address;

    private string Shown(string service) => Catalog.VirtualAddress(service)!.ToString();
}
