using System.Buffers.Binary;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Api.Features.HealthChecks;

/// <summary>Passing when an HTTP/2 server acknowledges a PING (RFC 9113 section 6.7), over TLS unless told otherwise.</summary>
internal sealed class H2PingProbe : IProbe
{
    private const int FrameHeader = 9;
    private const byte SettingsFrame = 4;
    private const byte PingFrame = 6;
    private const byte GoAwayFrame = 7;
    private const byte Ack = 1;
    private const int PingBytes = 8;

    /// <summary>The default SETTINGS_MAX_FRAME_SIZE.</summary>
    private const int MaxFrame = 16 * 1024;

    /// <summary>Give up after this many frames without the PING acknowledgement.</summary>
    private const int MaxFrames = 32;

    /// <summary>The preface, an empty SETTINGS frame and the PING, sent in one write.</summary>
    private static readonly byte[] Opening =
    [
        .. "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8, 0, 0, 0, SettingsFrame, 0, 0, 0, 0, 0, 0, 0, PingBytes, PingFrame, 0, 0, 0, 0, 0, .. "konsul-m"u8,
    ];

    public async Task<ProbeResult> RunAsync(HealthCheck check, CancellationToken cancellationToken)
    {
        var definition = check.Definition;
        var target = TargetAddress.Parse(definition.H2Ping!);
        try
        {
            using var socket = await ProbeDialer.ConnectAsync(check.Definition, target.Host, target.Port, cancellationToken);
            using var plain = new NetworkStream(socket);
            if (definition.H2PingPlain)
                return await PingAsync(plain, target, cancellationToken);
            await using (var tls = new SslStream(plain))
            {
                await tls.AuthenticateAsClientAsync(ProbeTls.Options(definition, target.Host, SslApplicationProtocol.Http2), cancellationToken);
                return tls.NegotiatedApplicationProtocol == SslApplicationProtocol.Http2
                    ? await PingAsync(tls, target, cancellationToken)
                    : Failed(target, "the server did not negotiate HTTP/2");
            }
        }
        catch (Exception e) when (e is SocketException or ArgumentException or IOException or AuthenticationException)
        {
            return Failed(target, TlsFailure.ReasonOf(e), e);
        }
    }

    private static async Task<ProbeResult> PingAsync(Stream stream, TargetAddress target, CancellationToken cancellationToken)
    {
        await stream.WriteAsync(Opening, cancellationToken);
        var header = new byte[FrameHeader];
        var payload = new byte[MaxFrame];
        for (var frame = 0; frame < MaxFrames; frame++)
        {
            await stream.ReadExactlyAsync(header, cancellationToken);
            var length = (header[0] << 16) | BinaryPrimitives.ReadUInt16BigEndian(header.AsSpan(1));
            if (length > MaxFrame || (frame == 0 && header[3] != SettingsFrame))
                return Failed(target, "the response is not HTTP/2");
            await stream.ReadExactlyAsync(payload.AsMemory(0, length), cancellationToken);
            if (header[3] == GoAwayFrame)
                return Failed(target, "the server sent GOAWAY");
            if (header[3] == PingFrame && (header[4] & Ack) != 0 && payload.AsSpan(0, length).SequenceEqual(Opening.AsSpan(^PingBytes)))
                return new ProbeResult(CheckStatus.Passing, $"HTTP/2 ping {target}: success");
        }

        return Failed(target, "no response to the ping");
    }

    private static ProbeResult Failed(TargetAddress target, string reason, Exception? error = null) =>
        ProbeResult.Failed($"HTTP/2 ping {target}: {reason}", error);
}
