using System.Collections.Immutable;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Sessions;
using Konsul.Mesh.State.Acl;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.Kv;
using Konsul.Mesh.State.Sessions;
using Konsul.Mesh.State.Usage;
using static Konsul.Mesh.State.Tests.StoreFixture;

namespace Konsul.Mesh.State.Tests.Usage;

/// <summary>Compares the size of each kind of record with the heap that it takes, so nothing else may run meanwhile.</summary>
[Collection(nameof(HeapEstimateTests))]
[CollectionDefinition(nameof(HeapEstimateTests), DisableParallelization = true)]
[Trait("Suite", "long")]
public sealed class HeapEstimateTests
{
    private static readonly Dictionary<string, Func<int, Command>> Shapes = new()
    {
        ["small keys"] = i => new KvSet { Key = $"app/config/{i}", Value = new byte[20] },
        ["keys under prefixes of their own"] = i => new KvSet { Key = $"tenant-{i}/x" },
        ["long keys"] = i => new KvSet { Key = $"{new string('k', 500)}{i}" },
        ["paged keys"] = i => new KvSet { Key = $"app/config/{i}", Value = new byte[300] },
        ["expiring keys"] = i => new KvSet { Key = $"app/config/{i}", Ttl = TimeSpan.FromHours(1) },
        ["past values"] = i => new KvSet { Key = $"app/config/{i / 4}", Value = BitConverter.GetBytes(i) },
        ["meshed instances"] = i => new Register
        {
            Node = NodeOf($"n{i}"),
            Services = [Service($"s{i / 4}", node: $"n{i}"), Sidecar($"s{i / 4}", $"n{i}")],
            Checks = [Check("ready", $"s{i / 4}", $"n{i}"), Check("alive", node: $"n{i}")],
        },
        ["short tags"] = i => new Register { Node = NodeOf(), Services = [Service("s", $"s{i}", tags: [.. Names(100)])] },
        ["short metadata"] = i => new Register
        {
            Node = NodeOf() with { Name = $"n{i}", Meta = Names(64).ToImmutableSortedDictionary(name => name, _ => "v") },
        },
        ["check outputs"] = i => new Register { Node = NodeOf(), Checks = [Check($"c{i}") with { Output = new string('o', 4000) }] },
        ["intentions"] = i => new UpsertIntention { Intention = IntentionOf($"a{i}", $"b{i / 4}") },
        ["config entries"] = i => new SetConfigEntry { Entry = new ServiceDefaults { Name = $"s{i}" }, Stamp = new(), UsesBudgets = true },
        ["lists of sources"] = i => new SetConfigEntry
        {
            Entry = new ServiceIntentions
            {
                Name = $"s{i}",
                Sources = [.. Names(10).Select(name => new SourceIntention { Name = name, Action = "allow" })],
            },
            Ids = [.. Names(10).Select(name => $"{i}-{name}")],
        },
        ["tokens"] = i => new SetAcl<AclToken> { Record = new() { Id = $"{Guid.NewGuid()}", SecretId = $"secret-{i}" }, IsNew = true },
        ["sessions"] = i => new CreateSession { Session = new Session { Id = $"{Guid.NewGuid()}", Node = "n1", Name = $"lock-{i}" } },
        ["queries"] = i => new SetPreparedQuery { Query = new() { Id = $"q{i}", Service = new() { Service = "db" } } },
    };

    public static TheoryData<string> ShapeNames => [.. Shapes.Keys];

    [Theory]
    [MemberData(nameof(ShapeNames))]
    public void Size_OfEachShapeOfRecord_CoversFourTimesItsHeap(string shape)
    {
        // The median, because the runtime may trim a pool of buffers during a measurement.
        var realShare = Enumerable.Range(0, 3).Select(_ => RealShare(Shapes[shape])).Order().ElementAt(1);

        Assert.InRange(realShare, 0.2, 1.3);
    }

    private static double RealShare(Func<int, Command> shape)
    {
        const long Target = 4 << 20;
        var store = new StateStore(new CopyingMemory(RowSize.MinPagedBytes, keepsBytes: false));
        ulong index = 0;
        Apply(new Register { Node = NodeOf() });
        Apply(shape(0));

        var before = GC.GetTotalMemory(forceFullCollection: true);
        for (var i = 1; store.View.Usage.Total < Target; i++)
            Apply(shape(i));
        var heap = GC.GetTotalMemory(forceFullCollection: true) - before;
        return (double)heap * RowSize.HeapWeight / store.View.Usage.Total;

        void Apply(Command command) => Assert.Equal("", store.Apply(++index, CommandCodec.Encode(command)).Reason);
    }

    private static IEnumerable<string> Names(int count) => Enumerable.Range(0, count).Select(i => $"t{i}");
}
