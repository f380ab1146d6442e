using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.Kv;
using Konsul.Mesh.State.Transactions;
using Konsul.Mesh.State.Usage;
using static Konsul.Mesh.State.Tests.StoreFixture;

namespace Konsul.Mesh.State.Tests.Usage;

public sealed class StateUsageTests
{
    [Theory]
    [InlineData(21)]
    [InlineData(22)]
    public void Apply_WithValuesPagedOut_GivesTheSameStateAndUsageAsTheHeapAndAsItsSnapshot(int seed)
    {
        var (plain, paged) = (new StateStore(), new StateStore(new CopyingMemory()));
        ulong index = 0;
        foreach (var command in new RandomCommands(seed).Take(900))
        {
            plain.Apply(++index, command);
            paged.Apply(index, command);
            Assert.Equal(StateDigest.Of(plain.View), StateDigest.Of(paged.View));
        }

        var restored = StateStore.ReadSnapshot(new MemoryStream(Written(paged.View)), new CopyingMemory());

        Assert.NotEmpty(paged.View.PagedValues);
        Assert.Equal(Written(plain.View), Written(restored));
        Assert.Equal(plain.View.Usage.Consumers, restored.Usage.Consumers);
        Assert.Equal(restored.Usage.Total, restored.Usage.Consumers.Sum(consumer => consumer.Value));
    }

    [Fact]
    public void Evaluate_AnyWrite_PredictsItsGrowth()
    {
        var store = new StateStore();
        ulong index = 0;
        foreach (var bytes in new RandomCommands(23).Take(900))
        {
            var (before, command) = (store.View, CommandCodec.Decode(bytes));
            var (_, growth) = StateStore.Evaluate(before, command);
            store.Apply(++index, bytes);
            if (command.Priority() != State.Commands.WritePriority.Deletion)
                Assert.Equal(store.View.Usage.Live - before.Usage.Live, growth.Bytes);
        }
    }

    [Fact]
    public void Usage_OfKeysAndServices_IsChargedToTheirPrefixAndName()
    {
        var fixture = new StoreFixture();
        fixture.Set("app/a/b", new string('x', 10_000));
        fixture.Register(Service("web"), Check("alive", "web"));
        fixture.Register(Sidecar("web"));

        var usage = fixture.View.Usage;

        Assert.Equal(10_007, usage.Of(new Consumer(RecordKind.Keys, "app/")));
        Assert.Equal(["", "web"], usage.Consumers.Select(c => c.Key).Where(c => c.Kind == RecordKind.Services).Select(c => c.Name));
    }

    [Fact]
    public void ReadSnapshot_ThatDoesNotFit_GivesItsWholeSize()
    {
        var fixture = new StoreFixture();
        for (var i = 0; i < 50; i++)
            fixture.Set($"k{i}", new string('x', 100_000));

        var error = Assert.Throws<StateTooLargeException>(
            () => StateStore.ReadSnapshot(new MemoryStream(Written(fixture.View)), new CopyingMemory(limit: 1000)));

        Assert.InRange(error.Size, fixture.View.Usage.Total, fixture.View.Usage.Total + 10_000);
    }

    [Theory]
    [InlineData(HistoryPart.PastValues)]
    [InlineData(HistoryPart.Tombstones)]
    [InlineData(HistoryPart.Revisions)]
    public void CompactHistory_Repeated_EmptiesThatPartAlone(HistoryPart part)
    {
        var fixture = new StoreFixture();
        for (var i = 0; i < 20; i++)
        {
            fixture.Set($"k{i}", "old");
            fixture.Do(i % 2 == 0 ? new KvDelete { Key = $"k{i}" } : new KvSet { Key = $"k{i}" });
            fixture.Do(new SetConfigEntry { Entry = new ServiceDefaults { Name = $"s{i}" }, Stamp = new(), UsesBudgets = true });
        }

        var before = fixture.View;
        for (var i = 0; i < 20; i++)
            fixture.Do(new CompactHistory { Part = part });

        Consumer[] parts = [Consumer.PastValues, Consumer.Tombstones, Consumer.Revisions];
        Assert.All(parts, consumer => Assert.NotEqual(0, before.Usage.Of(consumer)));
        Assert.Equal(parts.Select((c, i) => i == (int)part ? 0 : before.Usage.Of(c)), parts.Select(fixture.View.Usage.Of));
        Assert.Equal(before.Kv.Keys(""), fixture.View.Kv.Keys(""));
        Assert.Equal(StateDigest.Of(fixture.View), StateDigest.Of(StateStore.ReadSnapshot(new MemoryStream(Written(fixture.View)))));
    }

    internal static byte[] Written(StateView view)
    {
        using var stream = new MemoryStream();
        StateStore.WriteSnapshot(view, stream);
        return stream.ToArray();
    }
}
