using System.Net.Security;
using Konsul.Mesh.Proxy.Core.Forwarding.Tcp;

namespace Konsul.Mesh.Proxy.Core.Tests.Gateways;

public sealed class ClientHelloTests
{
    private const string Name = "api.default.dc2.internal.11111111-2222-3333-4444-555555555555.konsul";

    [Fact]
    public async Task NameOf_HelloArrivesByteByByte_IsKnownAtTheLastByte()
    {
        var hello = await HelloAsync(Name);

        for (var length = 0; length < hello.Length; length++)
        {
            Assert.Null(ClientHello.NameOf(hello.AsSpan(0, length)));
        }

        Assert.Equal(Name, ClientHello.NameOf(hello));
        Assert.Equal(Name, ClientHello.NameOf([.. hello, 20, 3, 3, 0, 1, 1]));
    }

    [Fact]
    public async Task NameOf_HelloInManyRecords_IsTheSame()
    {
        var message = (await HelloAsync(Name)).AsSpan(5).ToArray();
        var cut = message.Chunk(50).SelectMany(part => (byte[])[22, 3, 1, 0, (byte)part.Length, .. part]).ToArray();

        Assert.Equal(Name, ClientHello.NameOf(cut));
    }

    [Fact]
    public async Task NameOf_HelloWithoutSni_IsEmpty() => Assert.Equal("", ClientHello.NameOf(await HelloAsync("127.0.0.1")));

    [Fact]
    public async Task NameOf_AnyByteChanged_IsANameOrRefused()
    {
        var hello = await HelloAsync(Name);
        Assert.Throws<InvalidDataException>(() => ClientHello.NameOf("GET / HTTP/1.1"u8));
        for (var at = 0; at < hello.Length; at++)
        {
            foreach (var value in new byte[] { 0, 1, 255, (byte)(hello[at] + 1) })
            {
                var damaged = hello.ToArray();
                damaged[at] = value;
                try
                {
                    ClientHello.NameOf(damaged);
                }
                catch (InvalidDataException)
                {
                    // The only permitted exception.
                }
            }
        }
    }

    /// <summary>Captures a real client's ClientHello.</summary>
    private static async Task<byte[]> HelloAsync(string host)
    {
        var sent = new CapturingStream();
        await using var tls = new SslStream(sent);
        await Assert.ThrowsAnyAsync<IOException>(() => tls.AuthenticateAsClientAsync(host));
        return sent.ToArray();
    }

    /// <summary>Records writes and returns EOF on reads.</summary>
    private sealed class CapturingStream : MemoryStream
    {
        public override int Read(byte[] buffer, int offset, int count) => 0;

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) => ValueTask.FromResult(0);
    }
}
