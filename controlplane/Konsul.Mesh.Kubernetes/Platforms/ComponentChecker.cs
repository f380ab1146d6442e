using k8s.Models;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model.Platforms;
using Konsul.Mesh.Telemetry.Conditions;

namespace Konsul.Mesh.Kubernetes.Platforms;

/// <summary>Reports the controller's own conditions, and speaks for konsul-secrets, which has no token for the servers.</summary>
/// <param name="ns">That of the installation, where no tenant can create a pod.</param>
internal sealed class ComponentChecker(ConditionRegistry conditions, ResourceCache<V1Pod> pods, string ns, TimeProvider time)
{
    private const string SecretsName = "konsul-secrets";

    private static readonly TimeSpan StartTime = TimeSpan.FromMinutes(1);

    public IEnumerable<PlatformFinding> Run()
    {
        foreach (var condition in conditions.Lasting)
        {
            // The message goes into the evidence, which may vary without causing a new report.
            var severity = condition.IsError ? PlatformSeverity.Error : PlatformSeverity.Warning;
            var message = $"It reports the condition {condition.Name}.";
            yield return new(PlatformCheck.Components, severity, "konsul-controller", message, condition.Fix, condition.Message);
        }

        var generators = pods.All.Where(pod => pod.Namespace() == ns && pod.GetLabel("app.kubernetes.io/name") == SecretsName).ToList();
        if (generators.Exists(HasHadTimeToStart) && !generators.Exists(pod => pod.IsReady()))
        {
            yield return new(
                PlatformCheck.Components, PlatformSeverity.Warning, SecretsName,
                "It is not ready, so a Secret may lack its data, and pods that need it cannot start.",
                $"Its log names the Secret and the cause: `kubectl logs -n {ns} deployment/{SecretsName}`.");
        }
    }

    private bool HasHadTimeToStart(V1Pod pod) => pod.CreationTimestamp() < (time.GetUtcNow() - StartTime).UtcDateTime;
}
