using Konsul.Mesh.Server.Features.Quota;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Kv;
using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.Server.Tests.Features.Quota;

public sealed class ValueLogTests : IDisposable
{
    private const int Segment = 64 * 1024;
    private readonly string _directory = Directory.CreateTempSubdirectory("konsul-values-").FullName;
    private ulong _index;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public void Compact_AfterMostValuesWereDeleted_ShrinksTheFiles_AndOldViewsStillRead()
    {
        var values = new ValueLog(_directory, Segment);
        var store = new StateStore(new AlwaysPaged(values));
        for (var i = 0; i < 1000; i++)
            store.ApplyDecoded(++_index, new KvSet { Key = KeyOf(i), Value = ValueOf(i) });
        var old = store.View;
        Assert.False(values.Compact(old));

        store.ApplyDecoded(++_index, new KvDelete { Key = "gone/", Recurse = true });
        store.ApplyDecoded(++_index, new KvPurge { Key = "gone/", Recurse = true });
        Assert.True(values.Compact(store.View));
        GC.Collect();
        GC.WaitForPendingFinalizers();

        Assert.InRange(values.Bytes, 99 * 10_000, (100 * 10_000) + (2 * Segment));
        Assert.False(values.Compact(store.View));
        Assert.All(Enumerable.Range(0, 1000), i => Assert.Equal(ValueOf(i), old.Kv.Get(KeyOf(i))!.Value.ToArray()));
        Assert.Empty(Directory.GetFileSystemEntries(_directory));

        static string KeyOf(int i) => i % 10 == 0 ? $"kept/{i}" : $"gone/{i}";
    }

    [Fact]
    public void Apply_WhenNoFileCanBeWritten_KeepsTheValueOnTheHeap()
    {
        var store = new StateStore(new AlwaysPaged(new ValueLog(Path.Combine(_directory, "missing"))));

        store.ApplyDecoded(1, new KvSet { Key = "a", Value = ValueOf(1) });
        store.ApplyDecoded(2, new KvSet { Key = "b", Value = ValueOf(2) });

        Assert.Equal(ValueOf(2), store.View.Kv.Get("b")!.Value.ToArray());
        Assert.Empty(store.View.PagedValues);
    }

    private static byte[] ValueOf(int seed)
    {
        var value = new byte[10_000];
        new Random(seed).NextBytes(value);
        return value;
    }

    private sealed class AlwaysPaged(ValueLog values) : StateMemory
    {
        public override bool Fits(long stateSize) => true;

        public override PagedValue? PageOut(ReadOnlySpan<byte> value, long stateSize) => values.TryAppend(value);
    }
}
