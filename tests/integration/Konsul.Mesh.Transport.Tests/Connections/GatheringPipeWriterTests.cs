using System.IO.Pipelines;
using System.Net.Security;
using System.Security.Cryptography;
using System.Text;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Connections;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Tests.Loops;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Transport.Tests.Connections;

public sealed class GatheringPipeWriterTests : IAsyncDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);
    private readonly EventLoops _loops = new(new EventLoopOptions { Count = 1 }, NullLogger.Instance);
    private readonly RecordingStream _stream = new();

    public ValueTask DisposeAsync() => _loops.DisposeAsync();

    [Fact]
    public async Task FlushAsync_OftenInOneTurn_WritesOnce()
    {
        var writer = new GatheringPipeWriter(_stream, _loops.All[0], new BlockPool());

        await _loops.All[0].RunAsync(() =>
        {
            for (var i = 0; i < 100; i++)
            {
                Assert.True(writer.WriteAsync(Encoding.ASCII.GetBytes($"{i},")).AsTask().IsCompletedSuccessfully);
            }
        });
        await writer.CompleteAsync();
        await writer.Written.WaitAsync(Limit);

        Assert.Equal(string.Concat(Enumerable.Range(0, 100).Select(i => $"{i},")), Encoding.ASCII.GetString(_stream.Bytes));
        Assert.Equal(1, _stream.Writes);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task WriteAsync_LargeDataToASlowStream_AppliesBackpressureAndLosesNothing(bool onLoop)
    {
        var writer = new GatheringPipeWriter(_stream, onLoop ? _loops.All[0] : null, new BlockPool());
        var sent = RandomNumberGenerator.GetBytes(3_000_000);
        _stream.Hold();
        var writing = Task.Run(async () =>
        {
            for (var at = 0; at < sent.Length;)
            {
                var count = Math.Min(sent.Length - at, 1 + (at % 9_000));
                await writer.WriteAsync(sent.AsMemory(at, count));
                at += count;
            }
        });
        await Eventually.HoldsAsync("it holds back", () => Task.FromResult(_stream.IsHeld));
        Assert.False(writing.IsCompleted);

        _stream.GoOn();
        await writing.WaitAsync(Limit);
        await writer.CompleteAsync();
        await writer.Written.WaitAsync(Limit);

        Assert.Equal(SHA256.HashData(sent), SHA256.HashData(_stream.Bytes));
    }

    [Fact]
    public async Task Interject_WhileMuchIsWritten_FallsBetweenTwoFlushes()
    {
        var writer = new GatheringPipeWriter(_stream, _loops.All[0], new BlockPool());
        var frame = new byte[50_000];
        Array.Fill(frame, (byte)'f');
        frame[0] = (byte)'F';
        for (var i = 0; i < 200; i++)
        {
            writer.Interject("x"u8.ToArray());
            await writer.WriteAsync(frame).AsTask().WaitAsync(Limit);
        }

        await writer.CompleteAsync();
        await writer.Written.WaitAsync(Limit);

        var text = Encoding.ASCII.GetString(_stream.Bytes);
        Assert.Equal(200, text.Count(c => c == 'x'));
        Assert.All(text.Replace("x", "", StringComparison.Ordinal).Split('F', StringSplitOptions.RemoveEmptyEntries), f => Assert.Equal(frame.Length - 1, f.Length));
        Assert.DoesNotContain("xf", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task FlushAsync_WhenTheStreamBreaks_ReportsCompletion()
    {
        var writer = new GatheringPipeWriter(_stream, _loops.All[0], new BlockPool());
        _stream.Hold();
        var flushing = writer.WriteAsync(new byte[100_000]).AsTask();
        await Eventually.HoldsAsync("it is held back", () => Task.FromResult(_stream.IsHeld));

        _stream.Break();

        Assert.True((await flushing.WaitAsync(Limit)).IsCompleted);
        Assert.True((await writer.WriteAsync(new byte[1])).IsCompleted);
        await writer.Written.WaitAsync(Limit);
    }

    [Fact]
    public async Task CancelPendingFlush_WithAndWithoutOne_IsToldOnce()
    {
        var writer = new GatheringPipeWriter(_stream, _loops.All[0], new BlockPool());
        writer.CancelPendingFlush();
        Assert.True((await writer.WriteAsync(new byte[1])).IsCanceled);
        Assert.False((await writer.WriteAsync(new byte[1])).IsCanceled);
        _stream.Hold();
        var flushing = writer.WriteAsync(new byte[100_000]).AsTask();
        Assert.False(flushing.IsCompleted);

        writer.CancelPendingFlush();

        Assert.True((await flushing.WaitAsync(Limit)).IsCanceled);
        _stream.GoOn();
        await writer.CompleteAsync();
        await writer.Written.WaitAsync(Limit);
        Assert.Equal(100_002, _stream.Bytes.Length);
    }

    /// <summary>A turn's output is one TLS record, and much output is full ones: each costs a system call and a signature.</summary>
    [Fact]
    public async Task Records_OfATurn_AreAsFewAsCanBe()
    {
        using var certs = new CertFactory();
        var wire = new Pipe();
        var back = new Pipe();
        using var client = new SslStream(new Duplex(back.Reader.AsStream(), wire.Writer.AsStream()), false, (_, _, _, _) => true);
        using var server = new SslStream(new Duplex(wire.Reader.AsStream(), new Tee(back.Writer.AsStream(), _stream)));
        await Task.WhenAll(client.AuthenticateAsClientAsync("x"), server.AuthenticateAsServerAsync(certs.Leaf(certs.Id("x")))).WaitAsync(Limit);
        var before = _stream.Writes;
        var writer = new GatheringPipeWriter(server, _loops.All[0], new BlockPool());

        await _loops.All[0].RunAsync(() =>
        {
            for (var i = 0; i < 100; i++)
            {
                Assert.True(writer.WriteAsync(new byte[320]).AsTask().IsCompletedSuccessfully);
            }
        });
        await writer.CompleteAsync();
        await writer.Written.WaitAsync(Limit);

        Assert.Equal(2, _stream.Writes - before);
    }

    private sealed class Duplex(Stream input, Stream output) : Tee(output, null)
    {
        public override bool CanRead => true;

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) => input.ReadAsync(buffer, cancellationToken);
    }
}
