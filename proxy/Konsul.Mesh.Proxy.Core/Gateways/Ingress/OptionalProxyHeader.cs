using System.Buffers;
using System.IO.Pipelines;

namespace Konsul.Mesh.Proxy.Core.Gateways.Ingress;

/// <summary>For a port that does not care who the client is. Some load balancers send the PROXY protocol in health checks too.</summary>
public static class OptionalProxyHeader
{
    /// <summary>Consumes the header if there is one, and nothing else.</summary>
    public static async Task SkipAsync(PipeReader input, CancellationToken cancellation)
    {
        while (true)
        {
            var arrived = await input.ReadAsync(cancellation);
            var length = ProxyProtocol.LengthOf(arrived.Buffer.ToArray());
            if (length is not null || arrived.IsCompleted)
            {
                input.AdvanceTo(arrived.Buffer.GetPosition(length ?? 0));
                return;
            }

            input.AdvanceTo(arrived.Buffer.Start, arrived.Buffer.End);
        }
    }
}
