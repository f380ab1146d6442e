using System.Net.WebSockets;
using Konsul.Mesh.Proxy.Core.Traffic;

namespace Konsul.Mesh.Proxy.Core.Tests.Traffic;

public sealed class WebSocketFramesTests
{
    public static MatrixTheoryData<bool, int> SendersAndChunkSizes => new([true, false], [1, 3, 1000, 1 << 20]);

    /// <summary>The payloads look like Close frames, and have each form of the length.</summary>
    [Theory]
    [MemberData(nameof(SendersAndChunkSizes))]
    public async Task Read_FramesInAnyChunks_FindsOnlyTheRealClose(bool isServer, int chunkSize)
    {
        using var wire = new MemoryStream();
        using var sender = WebSocket.CreateFromStream(wire, new() { IsServer = isServer, KeepAliveInterval = TimeSpan.Zero });
        var frames = default(WebSocketFrames);
        foreach (var length in new[] { 0, 1, 125, 126, 65_535, 65_536, 0 })
        {
            await sender.SendAsync(Enumerable.Repeat((byte)0x88, length).ToArray(), WebSocketMessageType.Binary, true, default);
        }

        Assert.False(ReadWire());
        await sender.CloseOutputAsync(WebSocketCloseStatus.NormalClosure, null, default);
        Assert.True(ReadWire());

        bool ReadWire()
        {
            foreach (var chunk in wire.ToArray().Chunk(chunkSize))
            {
                frames.Read(chunk);
            }

            wire.SetLength(0);
            return frames.MayHaveClosed;
        }
    }
}
