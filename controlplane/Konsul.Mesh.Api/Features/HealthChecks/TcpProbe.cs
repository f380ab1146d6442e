using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Api.Features.HealthChecks;

/// <summary>Passes if a TCP connection, and the TLS handshake if configured, succeeds.</summary>
/// <param name="portOf">Resolves target port 0 to the instance's port, for a sidecar whose port was assigned automatically.</param>
internal sealed class TcpProbe(Func<HealthCheck, int> portOf) : IProbe
{
    public async Task<ProbeResult> RunAsync(HealthCheck check, CancellationToken cancellationToken)
    {
        var target = TargetAddress.Parse(check.Definition.Tcp);
        if (target.Port == 0)
            target = target with { Port = portOf(check) };
        try
        {
            using var socket = await ProbeDialer.ConnectAsync(check.Definition, target.Host, target.Port, cancellationToken);
            if (check.Definition.TcpUseTls)
            {
                var tls = new SslStream(new NetworkStream(socket));
                await using (tls)
                    await tls.AuthenticateAsClientAsync(ProbeTls.Options(check.Definition, target.Host), cancellationToken);
            }

            return new ProbeResult(CheckStatus.Passing, $"TCP connect {target}: Success");
        }
        catch (Exception e) when (e is SocketException or ArgumentException or IOException or AuthenticationException)
        {
            return ProbeResult.Failed($"TCP connect {target}: {TlsFailure.ReasonOf(e)}", e);
        }
    }
}
