using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Transport.Connections;
using Konsul.Mesh.Transport.Sockets;
using Konsul.Mesh.Transport.Streams;
using Konsul.Mesh.Transport.Tests.Sockets;

namespace Konsul.Mesh.Transport.Tests.Streams;

public sealed class TlsStreamTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    public static TheoryData<string> Kinds => SocketTransportTests.Kinds;

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Shutdown_WithAPendingRead_LetsItContinue(string kind)
    {
        await using var pair = await Pair.OpenAsync(kind);
        var (own, peer) = await HandshakeAsync(pair);
        var buffer = new byte[10];
        var reading = own.ReadAsync(buffer).AsTask();

        await own.ShutdownAsync().WaitAsync(Limit);

        Assert.Equal(0, await peer.ReadAsync(new byte[1]).AsTask().WaitAsync(Limit));
        await peer.WriteAsync("late"u8.ToArray());
        Assert.Equal(4, await reading.WaitAsync(Limit));
        await peer.ShutdownAsync();
        Assert.Equal(0, await own.ReadAsync(buffer).AsTask().WaitAsync(Limit));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Read_Canceled_LosesNothing(string kind)
    {
        await using var pair = await Pair.OpenAsync(kind);
        var (own, peer) = await HandshakeAsync(pair);
        using var end = new CancellationTokenSource();
        var reading = own.ReadAsync(new byte[10], end.Token).AsTask();

        await end.CancelAsync();

        Assert.Equal(end.Token, (await Assert.ThrowsAnyAsync<OperationCanceledException>(() => reading)).CancellationToken);
        await peer.WriteAsync("later"u8.ToArray());
        Assert.Equal(5, await own.ReadAsync(new byte[10]).AsTask().WaitAsync(Limit));
    }

    /// <summary>Whatever the base class holds must be returned without waiting for the transport, which stays silent and open.</summary>
    [Theory]
    [InlineData(1, 100, 1000)]
    [InlineData(1, 100, 100)]
    [InlineData(1, 100, 30)]
    [InlineData(3, 100, 1000)]
    [InlineData(3, 100, 150)]
    [InlineData(2, 40_000, 100_000)]
    public async Task Read_OfRecordsAndCloseNotifyThatArriveTogether_NeedsNoFurtherBytes(int writes, int size, int bufferSize)
    {
        await using var pair = await Pair.OpenAsync("loops");
        var (own, peer) = await HandshakeAsync(pair);
        var buffer = new byte[bufferSize];
        foreach (var isLast in new[] { false, false, true })
        {
            var writing = WriteAsync(isLast);
            for (var left = writes * size; left > 0;)
            {
                var count = await own.ReadAsync(buffer).AsTask().WaitAsync(Limit);
                Assert.InRange(count, 1, left);
                left -= count;
            }

            await writing;
        }

        Assert.Equal(0, await own.ReadAsync(buffer).AsTask().WaitAsync(Limit));

        async Task WriteAsync(bool isLast)
        {
            for (var i = 0; i < writes; i++)
            {
                await peer.WriteAsync(new byte[size]);
            }

            await (isLast ? peer.ShutdownAsync() : Task.CompletedTask);
        }
    }

    [Fact]
    public async Task Request_OverTlsOnALoopThatIsNotNeeded_MigratesWithAllBytes()
    {
        await using var pair = await Pair.OpenAsync("loops");
        var (own, peer) = await HandshakeAsync(pair);
        var socket = (LoopStream)pair.Own;
        Assert.Equal(1, socket.Loop.Index);
        await using var connection = new StreamConnection(socket, own, "1", shared: false, TimeProvider.System);
        for (var i = 0; i < 3; i++)
        {
            var reading = connection.Input.ReadAsync().AsTask();
            await peer.WriteAsync("ping"u8.ToArray());
            var buffer = (await reading.WaitAsync(Limit)).Buffer;
            Assert.Equal("ping"u8, buffer.FirstSpan);
            connection.Input.AdvanceTo(buffer.End);
            connection.ExpectRequest();
            await connection.Output.WriteAsync("pong"u8.ToArray());
            Assert.Equal(4, await peer.ReadAsync(new byte[10]));
        }

        Assert.Equal(0, socket.Loop.Index);
    }

    /// <summary>"malloc_consolidate(): invalid chunk size": OpenSSL was called by two threads for one connection.</summary>
    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Shutdown_WhileBytesAreRead_DoesNotCorruptMemory(string kind)
    {
        const int Records = 2000;
        for (var i = 0; i < 20; i++)
        {
            await using var pair = await Pair.OpenAsync(kind);
            var (own, peer) = await HandshakeAsync(pair);
            var isReading = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            var writing = Task.Run(async () =>
            {
                for (var record = 0; record < Records; record++)
                {
                    await peer.WriteAsync(new byte[100]);
                }

                await peer.ShutdownAsync();
            });
            var reading = Task.Run(async () =>
            {
                var total = 0;
                while (await own.ReadAsync(new byte[64]) is var count and > 0)
                {
                    total += count;
                    isReading.TrySetResult();
                }

                return total;
            });

            await isReading.Task.WaitAsync(Limit);
            await own.ShutdownAsync().WaitAsync(Limit);

            await writing.WaitAsync(Limit);
            Assert.Equal(Records * 100, await reading.WaitAsync(Limit));
        }
    }

    internal static async Task<(TlsStream Own, SslStream Peer)> HandshakeAsync(Pair pair)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=test", key, HashAlgorithmName.SHA256);
        using var certificate = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        var own = new TlsStream(pair.Own, pair.Own.Budget);
        var peer = new SslStream(new NetworkStream(pair.Peer), leaveInnerStreamOpen: false);
        await Task.WhenAll(
            own.AuthenticateAsServerAsync(new SslServerAuthenticationOptions { ServerCertificate = certificate }),
            peer.AuthenticateAsClientAsync(new SslClientAuthenticationOptions { TargetHost = "test", RemoteCertificateValidationCallback = (_, _, _, _) => true }));
        return (own, peer);
    }
}
