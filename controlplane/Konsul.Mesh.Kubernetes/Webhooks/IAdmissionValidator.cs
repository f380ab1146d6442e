namespace Konsul.Mesh.Kubernetes.Webhooks;

/// <summary>Decides the requests to /validate. It runs on every replica and must have no side effects.</summary>
internal interface IAdmissionValidator
{
    Task<AdmissionResult> ValidateAsync(AdmissionRequest request, CancellationToken cancellation);
}
