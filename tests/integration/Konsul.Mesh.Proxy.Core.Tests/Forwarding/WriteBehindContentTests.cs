using System.IO.Pipelines;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Transport.Buffers;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding;

public sealed class WriteBehindContentTests
{
    [Fact]
    public async Task StalledClient_BlocksTheZeroByteReadInsteadOfTheWrite()
    {
        var budget = new BufferBudget();
        budget.Resize(64 << 20, otherBytes: 0);
        budget.AddHeld(budget.Size);
        var client = new Pipe(new PipeOptions(pauseWriterThreshold: 1, resumeWriterThreshold: 1));
        var response = new DefaultHttpContext().Response;
        var original = response.Body = client.Writer.AsStream();
        using var content = new WriteBehindContent(new ByteArrayContent(new byte[100_000]), response, budget);
        var (output, input, buffer) = (response.Body, await content.ReadAsStreamAsync(), new byte[BlockPool.BulkBlock]);

        var count = await input.ReadAsync(buffer);
        var write = output.WriteAsync(buffer.AsMemory(0, count)).AsTask();
        var next = input.ReadAsync(Memory<byte>.Empty).AsTask();

        Assert.Equal((BufferBudget.MinChunk, true, false), (count, write.IsCompleted, next.IsCompleted));
        Assert.Same(original, response.Body);
        await client.Reader.CompleteAsync(new IOException("reset"));
        await Assert.ThrowsAsync<WriteBehindStream.WriteException>(() => next);
    }
}
