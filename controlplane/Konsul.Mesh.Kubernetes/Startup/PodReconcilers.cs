using k8s;
using Konsul.Mesh.Hosting;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Kubernetes.Configuration;
using Konsul.Mesh.Kubernetes.Deployments;
using Konsul.Mesh.Kubernetes.Gateways;
using Konsul.Mesh.Kubernetes.Platforms;
using Konsul.Mesh.Kubernetes.Resources;
using Konsul.Mesh.Kubernetes.Rollouts;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Kubernetes.Trust;
using Konsul.Mesh.Kubernetes.Webhooks;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Startup;

/// <summary>The reconcilers that put pods into the catalog, let their sidecars log in, and report what hinders them.</summary>
internal static class PodReconcilers
{
    /// <summary>Call it before the cache runs.</summary>
    public static IEnumerable<IReconciler> Create(
        ControllerSettings settings, ClusterCache cache, GatewayCache gateways, IKubernetes client, ServerClient server,
        InjectorConfigSource injector, ResourceReconciler resources, ProgramContext context)
    {
        var (time, loggers) = (context.Time, context.Logging.Factory);
        var (catalog, trust) = (loggers.CreateLogger<CatalogSync>(), loggers.CreateLogger<LoginSetup>());
        var (meshed, events) = (new MeshedNamespaces(cache), new EventRecorder(client, time, catalog));
        new GatewayNamespaces(cache, gateways, meshed).Follow(ResourceKind.Routes.Select(kind => kind.Type));
        resources.Reported += events.Record;
        MisplacedGuards.Watch(cache, ResourceKind.All.Select(kind => kind.Type), events.Record);
        cache.Services.Transform = DefaultPort.Inherit;
        var platform = loggers.CreateLogger<PlatformInspector>();
        var guards = loggers.CreateLogger<GateReconciler>();
        var deployments = new DeploymentReader(client, guards);
        var gates = new GateWriter(client, deployments, events.Record, time);
        IReconciler[] always =
        [
            events,
            new DefaultPortRecovery(cache, meshed, server, time, catalog)
            {
                Writers =
                [
                    new CatalogSync(cache, meshed, server, events.Record, time, catalog),
                    new VirtualIpSync(cache, meshed, server, events.Record, time, catalog),
                ],
                Reporters = [resources],
            },
            new GateReconciler(cache, new VersionClient(server, time, guards), deployments, gates, time, guards),
            new GuardAudit(cache, deployments, events.Record, time, guards),
            new RootsPublisher(cache.Namespaces, meshed, settings.Namespace, client, server, time, trust),
            new RedisSecretPublisher(cache, meshed, settings.Namespace, () => injector.Current, client, time, trust),
            new PlatformInspector(client, new ReportPublisher(server, cache.Name, time, platform), time, platform)
            {
                Webhooks = new WebhookProbe(client, settings.Namespace, settings.WebhookAddress.Port),
                Cilium = new CiliumChecker(client, cache, () => injector.Current),
                Calico = new CalicoChecker(client, cache, () => injector.Current),
                Cni = new CniChecker(cache.Pods, () => injector.Current),
                UncapturedPods = new UncapturedPodChecker(cache, () => injector.Current),
                Gateways = new GatewayChecker(gateways),
                UserIds = new UserIdChecker(cache, settings.Namespace),
                RefusedPods = new RefusedPodChecker(cache.Pods, settings.Namespace, meshed.Contains),
                StalledResources = new StalledResourceChecker(cache),
                Guards = new GuardChecker(cache, deployments, time),
                Components = new ComponentChecker(context.Logging.Conditions, cache.Pods, settings.Namespace, time),
            },
        ];
        if (settings.TokenFile is null)
            return always;
        var method = new LoginMethod(cache.Name, settings.KubernetesUrl, settings.ReviewerDirectory);
        var login = new LoginSetup(server, settings.Namespace, time, trust) { Method = method };
        return [.. always, login, new TokenReaper(cache.Pods, client, server, time, trust) { Method = method }];
    }
}
