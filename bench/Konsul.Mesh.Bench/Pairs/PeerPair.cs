using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Bench.Certificates;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Pairs;

/// <summary>A pair of third-party proxies, with certificates from the benchmark's CA.</summary>
internal abstract class PeerPair(PairSetup setup) : ProxyPair
{
    public override Task<(X509Certificate2 Certificate, string ServerName)?> GoodClientAsync(CancellationToken cancel) =>
        Task.FromResult<(X509Certificate2, string)?>((setup.Certificates.LoadClient(), MeshCertificates.ServerName));

    public override (ProgramProcess Process, int Port)? StartOutboundTo(int port)
    {
        var listen = FreePorts.Next();
        return (StartOutbound(setup, listen, port), listen);
    }

    protected abstract ProgramProcess StartOutbound(PairSetup setup, int listen, int peer);
}
