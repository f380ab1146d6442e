using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Webhooks;

namespace Konsul.Mesh.Kubernetes.Deployments;

/// <summary>Reviews a workload's guard at admission. kubectl and Helm show these warnings, but none about the pods.</summary>
/// <param name="others">Decides the requests for other kinds.</param>
internal sealed class WorkloadValidator(IAdmissionValidator others) : IAdmissionValidator
{
    public async Task<AdmissionResult> ValidateAsync(AdmissionRequest request, CancellationToken cancellation)
    {
        if (request is not { Group: "apps" or "batch", Object: { } workload })
            return await others.ValidateAsync(request, cancellation);

        var warnings = WorkloadGuard.Warnings(workload);
        if (request.Kind != "Deployment" || WorkloadGuard.Of(workload) is not { } guard)
            return new() { Warnings = warnings };

        // A Deployment that already has an invalid value must stay editable.
        if (guard.Error is { } error)
            return guard == WorkloadGuard.Of(request.OldObject) ? new() { Warnings = [error] } : AdmissionResult.Denied(error);

        return new() { Warnings = warnings };
    }
}
