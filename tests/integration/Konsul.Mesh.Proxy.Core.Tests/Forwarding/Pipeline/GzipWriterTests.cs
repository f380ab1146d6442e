using System.Buffers;
using System.IO.Compression;
using System.Security.Cryptography;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Sockets;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.Pipeline;

public sealed class GzipWriterTests
{
    /// <summary>Random bytes do not shrink, so the larger pieces overflow the output space of a call.</summary>
    [Fact]
    public void Write_EachPiece_CanBeDecompressedAtOnce()
    {
        var output = new ArrayBufferWriter<byte>();
        using var gzip = new GzipWriter(output);
        byte[] sent = [];

        foreach (var size in new[] { 0, 1, 1009, 0, 5000, 65_536, 300_000 })
        {
            var piece = RandomNumberGenerator.GetBytes(size);
            sent = [.. sent, .. piece];
            gzip.Write(piece, isLast: false);

            Assert.Equal(sent, Decompress(output, OperationStatus.NeedMoreData));
        }

        gzip.Write([], isLast: true);
        Assert.Equal(sent, Decompress(output, OperationStatus.Done));
    }

    [Fact]
    public async Task Bodies_AfterOneThatWasAbandonedOnTheirLoop_HaveOnlyTheirOwnBytes()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Only Linux has event loops.");
        await using var sockets = SocketTransport.Create(new EventLoopOptions { Count = 1 }, new BufferBudget(), NullLogger.Instance);
        var abandoned = new ArrayBufferWriter<byte>();
        var first = new ArrayBufferWriter<byte>();
        var second = new ArrayBufferWriter<byte>();

        await Task.Run(async () =>
        {
            await sockets.SwitchToLoop(0);
            Assert.NotNull(EventLoop.Current);
            using var ofAbandoned = new GzipWriter(abandoned);
            ofAbandoned.Write("secret"u8, isLast: false);
            ofAbandoned.Dispose();

            using var ofFirst = new GzipWriter(first);
            ofAbandoned.Dispose();
            using var ofSecond = new GzipWriter(second);
            ofFirst.Write("one "u8, isLast: false);
            ofSecond.Write("other"u8, isLast: true);
            ofFirst.Write("secret"u8, isLast: true);
            Assert.Throws<ObjectDisposedException>(() => ofAbandoned.Write("late"u8, isLast: true));
        });

        Assert.Equal("secret"u8, Decompress(abandoned, OperationStatus.NeedMoreData));
        Assert.Equal("one secret"u8, Decompress(first, OperationStatus.Done));
        Assert.Equal("other"u8, Decompress(second, OperationStatus.Done));
    }

    /// <param name="expected">Done only if the stream has its end and a correct checksum.</param>
    private static byte[] Decompress(ArrayBufferWriter<byte> compressed, OperationStatus expected)
    {
        using var decoder = new GZipDecoder();
        var plain = new byte[1 << 20];
        Assert.Equal(expected, decoder.Decompress(compressed.WrittenSpan, plain, out _, out var length));
        return plain[..length];
    }
}
