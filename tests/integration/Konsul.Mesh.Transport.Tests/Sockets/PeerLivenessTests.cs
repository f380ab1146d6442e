using System.Net.Sockets;
using System.Runtime.InteropServices;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Sockets;
using Konsul.Mesh.Transport.Tests.Mux;

namespace Konsul.Mesh.Transport.Tests.Sockets;

public sealed class PeerLivenessTests
{
    private const int SolSocket = 1;
    private const int SoAttachFilter = 26;

    /// <summary>Longer than the slack that the comparison allows.</summary>
    private static readonly TimeSpan Silence = TimeSpan.FromMilliseconds(200);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Peer_ThatDoesNotRead_IsAliveUnlessItsHostIsGone(bool isGone)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "TCP_INFO is Linux's");
        var (own, other) = await TestLink.ConnectAsync();
        await using var peer = (NetworkStream)other;
        await using var socket = new RuntimeStream(((NetworkStream)own).Socket, new BufferBudget());
        if (isGone)
        {
            DropEveryPacket(peer.Socket);
        }

        await Task.Delay(Silence);
        var pingedAt = TimeProvider.System.GetTimestamp();
        await socket.WriteAsync("ping"u8.ToArray());
        await Task.Delay(Silence);

        await Eventually.HoldsAsync(
            "the kernel tells", () => Task.FromResult(PeerLiveness.IsHostAlive(socket, TimeProvider.System, pingedAt) != isGone));
        GC.KeepAlive(own);
    }

    /// <summary>Attaches the BPF program <c>ret 0</c>, after which the kernel acknowledges nothing.</summary>
    private static void DropEveryPacket(Socket socket)
    {
        var program = GC.AllocateArray<ulong>(1, pinned: true);
        program[0] = 0x06;
        long[] lengthAndAddress = [1, Marshal.UnsafeAddrOfPinnedArrayElement(program, 0)];
        socket.SetRawSocketOption(SolSocket, SoAttachFilter, MemoryMarshal.AsBytes(lengthAndAddress.AsSpan()));
        GC.KeepAlive(program);
    }
}
