using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using System.Threading.Channels;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Connections;

namespace Konsul.Mesh.Transport.Tests.Connections;

/// <summary>How bytes are split between the interceptor and the parser. Here a request ends with a period.</summary>
public sealed class RequestInterceptorTests : IRequestInterceptor
{
    private readonly Pipe _wire = new();
    private readonly Channel<string> _shown = Channel.CreateUnbounded<string>();
    private readonly PrefetchPipeReader _reader;

    public RequestInterceptorTests() => _reader = new PrefetchPipeReader(
        _wire.Reader.AsStream(), waitsWithoutBlock: false, new BlockPool(), _ => { })
    { Interceptor = this };

    [Fact]
    public async Task Request_InPieces_IsShownAsAWholeAndNothingIsReadAfterTheLast()
    {
        var parser = ParseAsync();
        Assert.Equal("a", await ShowAsync("a"));
        Assert.Equal("ab.", await ShowAsync("b."));
        await SendAsync("c.");

        _reader.CompleteIntercepted(3, isLast: true);

        Assert.True(await parser is { IsCompleted: true, Buffer.IsEmpty: true });
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task RestOfARequest_WhoseBeginningWentToTheParser_IsNotTakenForAnotherOne(bool isCanceled)
    {
        var parser = ParseAsync();
        await ShowAsync("head");
        if (isCanceled)
        {
            _reader.CancelPendingRead();
        }
        else
        {
            await Eventually.HoldsAsync("it has stopped", () => Task.FromResult(_reader.TryStopGathering()));
        }

        _reader.AdvanceTo((await parser).Buffer.End);
        parser = ParseAsync();
        await SendAsync("body.");

        Assert.Equal("body.", Encoding.ASCII.GetString((await parser).Buffer));
    }

    InterceptResult IRequestInterceptor.Intercept(ReadOnlySequence<byte> bytes)
    {
        var text = Encoding.ASCII.GetString(bytes);
        _shown.Writer.TryWrite(text);
        return text.EndsWith('.') ? InterceptResult.Accepted : InterceptResult.Incomplete;
    }

    private Task<ReadResult> ParseAsync() => _reader.ReadAsync().AsTask().WaitAsync(Eventually.DefaultTimeout);

    private async Task SendAsync(string text) => await _wire.Writer.WriteAsync(Encoding.ASCII.GetBytes(text));

    private async Task<string> ShowAsync(string text)
    {
        await SendAsync(text);
        return await _shown.Reader.ReadAsync().AsTask().WaitAsync(Eventually.DefaultTimeout);
    }
}
