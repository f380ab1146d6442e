using System.IO.Pipelines;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Transport.Buffers;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.Yarp;

public sealed class ReplayableBodyTests
{
    private const int Limit = 20_000;
    private readonly ReplayableBody _body = new(Limit, new BufferBudget());

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(5000)]
    [InlineData(Limit)]
    public async Task Rewind_WithinTheLimit_GivesTheSameBytesAgain(int size)
    {
        var bytes = Begin(size);

        for (var i = 0; i < 3; i++)
        {
            Assert.Equal(bytes, await ReadAsync());
            Assert.True(_body.CanRewind);
            _body.Rewind();
        }

        _body.End();
    }

    [Fact]
    public async Task Rewind_AfterAPartialRead_ReplaysAndContinues()
    {
        var bytes = Begin(10_000);
        await _body.ReadExactlyAsync(new byte[3000]);

        _body.Rewind();

        Assert.Equal(bytes, await ReadAsync());
    }

    [Fact]
    public async Task Body_BeyondTheLimit_ArrivesWholeAndCannotBeRewound()
    {
        var bytes = Begin(Limit + 1);

        Assert.Equal(bytes, await ReadAsync());
        Assert.False(_body.CanRewind);
        Assert.Throws<InvalidOperationException>(_body.Rewind);
    }

    [Fact]
    public async Task LetGo_AfterARewind_StillGivesWhatWasHeld()
    {
        var bytes = Begin(9000);
        await _body.ReadExactlyAsync(new byte[8000]);
        _body.Rewind();
        await _body.ReadExactlyAsync(new byte[10]);

        _body.StopBuffering();

        Assert.Equal(bytes[10..], await ReadAsync());
        Assert.False(_body.CanRewind);
    }

    [Fact]
    public async Task Read_CanceledBeforeTheBodyArrives_LeavesItForTheNextRead()
    {
        var pipe = new Pipe();
        Begin(pipe.Reader.AsStream());
        using var attempt = new CancellationTokenSource();
        var given = _body.ReadAsync(new byte[10], attempt.Token).AsTask();

        await attempt.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => given);
        _body.Rewind();
        await pipe.Writer.WriteAsync("hello"u8.ToArray());
        await pipe.Writer.CompleteAsync();

        Assert.Equal("hello"u8.ToArray(), await ReadAsync());
    }

    private byte[] Begin(int size)
    {
        var bytes = new byte[size];
        new Random(size).NextBytes(bytes);
        Begin(new MemoryStream(bytes));
        return bytes;
    }

    private void Begin(Stream body)
    {
        var http = new DefaultHttpContext();
        http.Request.Body = body;
        http.Features.Set<IHttpRequestBodyDetectionFeature>(new WithBody());
        _body.Begin(http);
    }

    private async Task<byte[]> ReadAsync()
    {
        using var all = new MemoryStream();
        var buffer = new byte[1500];
        int count;
        while ((count = await _body.ReadAsync(buffer)) > 0)
        {
            all.Write(buffer, 0, count);
        }

        return all.ToArray();
    }

    private sealed class WithBody : IHttpRequestBodyDetectionFeature
    {
        public bool CanHaveBody => true;
    }
}
