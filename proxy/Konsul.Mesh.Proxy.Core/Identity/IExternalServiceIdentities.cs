using Konsul.Mesh.Model.Identity;

namespace Konsul.Mesh.Proxy.Core.Identity;

/// <summary>Where a terminating gateway has the certificates of the services that it stands for.</summary>
public interface IExternalServiceIdentities
{
    /// <summary>Waits for the first one of a service that is new.</summary>
    ValueTask<WorkloadIdentity> GetAsync(string service, CancellationToken cancellation);
}
