using Konsul.Mesh.Model.Identity;

namespace Konsul.Mesh.Proxy.Core.Identity;

/// <summary>Supplies a terminating gateway with the certificates of its linked services.</summary>
public interface IExternalServiceIdentities
{
    /// <summary>Waits for the first one of a service that is new.</summary>
    ValueTask<WorkloadIdentity> GetAsync(string service, CancellationToken cancellation);
}
