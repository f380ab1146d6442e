using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Core.Tests;

/// <summary>The certificates that a terminating gateway presents for its external services.</summary>
internal sealed class ExternalIdentities(CertFactory certs) : IExternalServiceIdentities
{
    public ValueTask<WorkloadIdentity> GetAsync(string service, CancellationToken cancellation) =>
        ValueTask.FromResult(certs.Identity(service));
}
