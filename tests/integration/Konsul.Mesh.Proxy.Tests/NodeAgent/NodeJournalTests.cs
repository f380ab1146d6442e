using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.NodeAgent.Local;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Tests.NodeAgent;

/// <summary>Opening the directory again without a flush stands for a crash.</summary>
public sealed class NodeJournalTests : IDisposable
{
    private static readonly Node Host = new() { Name = "n", Address = "10.0.0.1" };

    private readonly TemporaryFolder _folder = new();

    private string Journal => _folder.File("node.journal");

    private string Snapshot => _folder.File("node.json");

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void RandomChanges_WithFlushesAndCrashes_AreAllKept()
    {
        var (random, catalog) = (new Random(85), Open("first"));
        for (var step = 0; step < 300; step++)
        {
            var (id, token) = ($"s{random.Next(6)}", $"t{random.Next(2)}");
            var update = new CheckUpdate { Node = "n", CheckId = $"c{random.Next(2)}-{id}", Status = (CheckStatus)random.Next(3) };
            Command command = random.Next(4) switch
            {
                0 => new Deregister { Node = "n", ServiceIds = [id] },
                1 => new UpdateChecks { Updates = [update] },
                _ => Registration(id, random.Next(1, 3), update.CheckId) with { ReplaceChecks = step % 2 == 0, KeepCheckStatus = true },
            };
            catalog.ApplyWithoutSync(command, _ => token);
            if (random.Next(20) == 0)
            {
                catalog.Flush();
            }

            var reopened = Open();
            Assert.Equal(Describe(catalog), Describe(reopened));
            catalog = random.Next(20) == 0 ? reopened : catalog;
        }
    }

    [Fact]
    public void Change_LeavesTheSnapshotAlone_AndAFlushMakesTheJournalDispensable()
    {
        var catalog = Open("first");
        var before = File.ReadAllBytes(Snapshot);

        catalog.Apply(Registration("second"));
        Assert.Equal(before, File.ReadAllBytes(Snapshot));

        catalog.Flush();
        Assert.Single(File.ReadAllLines(Journal));
        File.Delete(Journal);
        Assert.Equal("first second", Ids(Open()));
    }

    [Fact]
    public void Snapshot_OfManySegments_KeepsEveryService()
    {
        var catalog = Open("first");
        for (var i = 0; i < 300; i++)
        {
            catalog.ApplyWithoutSync(Registration($"s{i}", check: $"é \"{i}\""), id => i % 2 == 0 ? null : id);
        }

        catalog.Flush();

        Assert.Equal(Describe(catalog), Describe(Open()));
    }

    [Fact]
    public void LastRecord_CutAnywhere_IsDropped_AndLaterChangesAreKept()
    {
        var catalog = Open("first", "second");
        var whole = (int)new FileInfo(Journal).Length;
        catalog.Apply(Registration("torn"));
        var bytes = File.ReadAllBytes(Journal);

        for (var length = whole; length < bytes.Length; length++)
        {
            File.WriteAllBytes(Journal, bytes[..length]);
            Assert.Equal("first second", Ids(Open()));
        }

        Open("third", "fourth");
        Assert.Equal("first fourth second third", Ids(Open()));
    }

    [Fact]
    public void ZerosAfterAPowerFailure_DoNotStopTheStart_AndTheFileIsKept()
    {
        var catalog = Open("first", "second");
        var synced = (int)new FileInfo(Journal).Length;
        catalog.ApplyWithoutSync(Registration("zeroed"));
        catalog.ApplyWithoutSync(Registration("later"));
        var bytes = File.ReadAllBytes(Journal);
        bytes.AsSpan(synced, 20).Clear();
        File.WriteAllBytes(Journal, bytes);

        Assert.Equal("first second", Ids(Open()));
        Assert.Equal(bytes, File.ReadAllBytes($"{Journal}.damaged"));
    }

    /// <summary>A crash during a flush leaves this behind, and so does a release that knows no journal.</summary>
    [Fact]
    public void JournalOfAnEarlierSnapshot_DoesNotBringARemovedServiceBack()
    {
        var catalog = Open("first", "removed");
        var earlier = File.ReadAllBytes(Journal);
        catalog.Apply(Registration("third"));
        catalog.Apply(new Deregister { Node = "n", ServiceIds = ["removed"] });
        catalog.Flush();
        File.WriteAllBytes(Journal, earlier);

        Assert.Equal("first third", Ids(Open()));
    }

    [Fact]
    public void JournalOfANewerVersion_StopsTheStart()
    {
        Open("first");
        File.WriteAllText(Journal, File.ReadAllText(Journal).Replace("\"Version\":1", "\"Version\":2", StringComparison.Ordinal));

        var error = Assert.Throws<StartupException>(() => Open());

        Assert.Equal(ExitCode.BadFile, error.ExitCode);
        Assert.Contains(Journal, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void JournalFailsBeforeTheSync_ASnapshotTakesOver_OrTheCallerIsTold()
    {
        var (catalog, second, third) = (Open("first"), Registration("second"), Registration("third"));

        catalog.ApplyWithoutSync(second);
        File.Delete(Journal);
        catalog.Sync(second);
        Assert.Equal("first second", Ids(Open()));

        catalog.ApplyWithoutSync(third);
        File.Delete(Journal);
        var obstacle = Directory.CreateDirectory($"{Snapshot}.new");
        Assert.Equal(500, Assert.Throws<ApiException>(() => catalog.Sync(third)).Status);

        obstacle.Delete();
        catalog.Flush();
        Assert.Equal("first second third", Ids(Open()));
    }

    private static Register Registration(string id, int port = 80, string? check = null) => new()
    {
        Node = Host,
        Services = [new ServiceInstance { Node = "n", Id = id, Name = id, Port = port }],
        Checks = check is null ? [] : [new HealthCheck { Node = "n", CheckId = check, Name = check, ServiceId = id }],
    };

    private static string Ids(LocalCatalog catalog) => string.Join(' ', catalog.Catalog.InstancesOn("n").Select(s => s.Id).Order());

    private static List<string> Describe(LocalCatalog catalog) =>
    [
        .. catalog.Catalog.InstancesOn("n").Select(service => $"{service.Id}:{service.Port} {catalog.TokenOf(service.Id)}"),
        .. catalog.Catalog.Checks("n").Select(check => $"{check.CheckId} {check.Status}"),
    ];

    private LocalCatalog Open(params string[] register)
    {
        var catalog = new LocalCatalog(_folder.Path, "n");
        Array.ForEach(register, id => catalog.Apply(Registration(id)));
        return catalog;
    }
}
