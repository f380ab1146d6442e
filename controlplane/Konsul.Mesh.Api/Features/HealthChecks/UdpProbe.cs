using System.Net.Sockets;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Api.Features.HealthChecks;

/// <summary>
/// Sends an empty datagram. Critical if the port or host is unreachable (ICMP). No response passes, as UDP guarantees none.
/// </summary>
internal sealed class UdpProbe(TimeProvider time) : IProbe
{
    /// <summary>How long to wait for an ICMP error, capped at half the check's timeout.</summary>
    private static readonly TimeSpan IcmpTimeout = TimeSpan.FromSeconds(1);

    public async Task<ProbeResult> RunAsync(HealthCheck check, CancellationToken cancellationToken)
    {
        var target = TargetAddress.Parse(check.Definition.Udp!);
        var timeout = check.Definition.Timeout > TimeSpan.Zero ? check.Definition.Timeout : ProbeRunner.DefaultTimeout;
        using var silence = new Deadline(timeout / 2 < IcmpTimeout ? timeout / 2 : IcmpTimeout, time, cancellationToken);
        using var socket = new Socket(SocketType.Dgram, ProtocolType.Udp);
        try
        {
            // Connected, so that the kernel hands ICMP errors back.
            var allowed = await ProbeDialer.ResolveAsync(check.Definition, target.Host, target.Port, cancellationToken);
            await socket.ConnectAsync([.. allowed.Select(a => a.Address)], target.Port, cancellationToken);
            await socket.SendAsync(ReadOnlyMemory<byte>.Empty, cancellationToken);
            await socket.ReceiveAsync(new byte[64], silence.Token);
            return new ProbeResult(CheckStatus.Passing, $"UDP connect {target}: Success");
        }
        catch (OperationCanceledException) when (silence.HasExpired)
        {
            return new ProbeResult(CheckStatus.Passing, $"UDP connect {target}: Success");
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            return ProbeResult.Failed($"UDP connect {target}: {e.Message}", e);
        }
    }
}
