using System.Text;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Tcp;

/// <summary>What a client's first bytes say about the host that it wants.</summary>
/// <param name="IsComplete">False while more bytes may name a host.</param>
/// <param name="Host">The normalized SNI or Host header; null if there is none, and empty if it is invalid.</param>
internal readonly record struct ClientPreface(bool IsComplete, string? Host = null, DetectedProtocol Protocol = DetectedProtocol.Unknown)
{
    public static ClientPreface Parse(ReadOnlySpan<byte> seen)
    {
        if (seen is [22] or [22, 3, ..])
        {
            try
            {
                return ClientHello.NameOf(seen) is { } sni ? new(true, sni is "" ? null : ExternalHost.Normalize(sni) ?? "") : new(false);
            }
            catch (InvalidDataException)
            {
                return new(true);
            }
        }

        var protocol = ProtocolDetector.Classify(seen);
        if (protocol != DetectedProtocol.Http1) return new(protocol is not null, null, protocol ?? DetectedProtocol.Unknown);
        for (; seen.IndexOf((byte)'\n') is >= 0 and var end; seen = seen[(end + 1)..])
        {
            if (end <= 1) return new(true, null, DetectedProtocol.Http1);
            if (end >= 5 && Ascii.EqualsIgnoreCase(seen[..5], "host:"u8))
                return new(true, ExternalHost.Normalize(HostName.Of(Encoding.Latin1.GetString(seen[5..end]))) ?? "", protocol.Value);
        }

        return new(false, null, DetectedProtocol.Http1);
    }

    /// <summary>Parses what has arrived, and leaves it in the socket.</summary>
    public static ClientPreface Peek(SocketStream client)
    {
        using var block = client.Budget.Pool.Rent(ClientHello.MaxLength);
        var buffer = block.Memory.Span[..ClientHello.MaxLength];
        var count = client.Peek(buffer);
        return count == 0 ? new(true) : Parse(buffer[..Math.Max(count, 0)]);
    }

    /// <summary>Waits until the preface is complete, or for the timeout.</summary>
    public static async ValueTask<ClientPreface> PeekAsync(SocketStream client, TimeSpan timeout, TimeProvider time)
    {
        using var limit = new CancellationTokenSource(timeout, time);
        try
        {
            for (var pause = TimeSpan.FromMilliseconds(2); ; pause *= 2)
            {
                _ = await client.ReadAsync(Memory<byte>.Empty, limit.Token);
                if (Peek(client) is { IsComplete: true } preface) return preface;

                // A partial preface keeps the socket readable.
                await Task.Delay(pause, time, limit.Token);
            }
        }
        catch (OperationCanceledException)
        {
            return Peek(client);
        }
    }
}
