using System.IO.Pipelines;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Connections;

namespace Konsul.Mesh.Transport.Tests.Connections;

public sealed class WriteBehindPipeWriterTests
{
    [Fact]
    public async Task Flush_ToAClientThatDoesNotRead_WaitsOnlyTheSecondTimeAndKeepsTheOrder()
    {
        var (wire, pool) = (new Pipe(new PipeOptions(pauseWriterThreshold: 1, resumeWriterThreshold: 1)), new BlockPool());
        var writer = new WriteBehindPipeWriter(wire.Writer.AsStream(), pool, () => { });
        var bytes = Enumerable.Range(0, 200_000).Select(i => (byte)(i % 251)).ToArray();

        var first = writer.WriteAsync(bytes.AsMemory(0, 10)).AsTask();
        var second = writer.WriteAsync(bytes.AsMemory(10)).AsTask();

        Assert.Equal((true, false), (first.IsCompleted, second.IsCompleted));
        var got = new byte[bytes.Length];
        await wire.Reader.AsStream().ReadExactlyAsync(got).AsTask().WaitAsync(Eventually.DefaultTimeout);
        await writer.Sent.WaitAsync(Eventually.DefaultTimeout);
        Assert.Equal(bytes, got);
        Assert.Equal(0, pool.Lent);
    }
}
