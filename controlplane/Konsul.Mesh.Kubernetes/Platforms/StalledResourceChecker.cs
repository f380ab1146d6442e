using k8s.Models;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model.Platforms;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Kubernetes.Platforms;

/// <summary>Reports the custom resources that have stalled. The servers cannot see them, since their entries were never written.</summary>
internal sealed class StalledResourceChecker(ClusterCache cache)
{
    private const string OwnGroup = "konsul.io";
    private const string Message = "It has stalled, so its latest version is not in effect.";
    private const string Fix = "Correct what the message names. `kubectl describe` shows all conditions of the resource.";

    public IEnumerable<PlatformFinding> Run() =>
        from type in cache.CustomTypes
        where type.Group.EndsWith(OwnGroup, StringComparison.Ordinal)
        from resource in cache.Watch(type).All
        let cause = Progress.CauseOfStall(resource)
        where cause is not null
        let name = resource.Namespace() is { } ns ? $"{ns}/{resource.Name()}" : resource.Name()
        let subject = DisplayText.Of($"{resource.Kind} {name}", most: 340)
        orderby subject
        select new PlatformFinding(
            PlatformCheck.Resources, PlatformSeverity.Warning, subject, Message, Fix, cause, resource.Namespace() ?? "");
}
