using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Streams;

namespace Konsul.Mesh.Transport.Tests.Streams;

public sealed class RecordStreamTests
{
    private static readonly byte[] Bytes = [.. Enumerable.Range(0, 200_000).Select(i => (byte)(i * 7 / 3))];

    /// <summary>With what does not fit into the buffer, too.</summary>
    [Theory]
    [InlineData(10, 2)]
    [InlineData(16_406, 2)]
    [InlineData(150_000, 2)]
    public async Task Write_WhileBatching_IsCoalescedInOrder(int size, int expected)
    {
        var inner = new Counted(new MemoryStream());
        var records = new RecordStream(inner, new BufferBudget()) { Gathers = true };
        for (var at = 0; at < Bytes.Length; at += size)
        {
            await records.WriteAsync(Bytes.AsMemory(at, Math.Min(size, Bytes.Length - at)));
        }

        await records.FlushAsync();

        Assert.Equal(Bytes, inner.Written);
        Assert.Equal(expected, inner.Writes);
    }

    [Theory]
    [InlineData(5)]
    [InlineData(16_406)]
    [InlineData(100_000)]
    public async Task Read_OfOneRecordAfterTheOther_GetsAllBytesInFewCalls(int size)
    {
        var inner = new Counted(new MemoryStream(Bytes));
        var records = new RecordStream(inner, new BufferBudget());
        var read = new List<byte>();
        var buffer = new byte[size];
        while (await records.ReadAsync(buffer) is var count and > 0)
        {
            read.AddRange(buffer.AsSpan(0, count));
        }

        Assert.Equal(Bytes, read);
        Assert.InRange(inner.Reads, 2, 5);
    }

    private sealed class Counted(MemoryStream inner) : MemoryStream
    {
        public int Reads { get; private set; }

        public int Writes { get; private set; }

        public byte[] Written => inner.ToArray();

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            Reads++;
            return inner.ReadAsync(buffer, cancellationToken);
        }

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            Writes++;
            return inner.WriteAsync(buffer, cancellationToken);
        }
    }
}
