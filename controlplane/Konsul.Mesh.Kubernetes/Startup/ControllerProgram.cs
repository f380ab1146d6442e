using k8s;
using k8s.Models;
using Konsul.Mesh.Hosting;
using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Kubernetes.Clusters;
using Konsul.Mesh.Kubernetes.Configuration;
using Konsul.Mesh.Kubernetes.Deployments;
using Konsul.Mesh.Kubernetes.Gateways;
using Konsul.Mesh.Kubernetes.Peering;
using Konsul.Mesh.Kubernetes.Resources;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Kubernetes.Webhooks;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Startup;

/// <summary>Composes konsul-controller and runs it until it is told to stop.</summary>
internal static class ControllerProgram
{
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(10);

    public static Task<int> RunAsync(ProcessEnvironment environment) => environment.Arguments switch
    {
        [CniOptions.Verb, ..] => CniProgram.RunAsync(WithoutVerb(environment)),
        [SecretsOptions.Verb, ..] => SecretsProgram.RunAsync(WithoutVerb(environment)),
        _ => ProgramRunner.RunAsync(ControllerOptions.Schema, environment, ControllerSettings.From, RunAsync),
    };

    private static ProcessEnvironment WithoutVerb(ProcessEnvironment environment) =>
        environment with { Arguments = [.. environment.Arguments.Skip(1)] };

    private static async Task<int> RunAsync(ProgramContext context, ControllerSettings settings)
    {
        var (time, loggers, stopping) = (context.Time, context.Logging.Factory, context.Drain.Draining);
        using var signals = context.WatchSignals(DrainTimeout);
        using var kubernetes = KubernetesConnection.Open(context, settings.Kubeconfig);
        using var server = ServerClient.Create(settings, time);
        using var injectorConfig = new InjectorConfigSource(
            settings.InjectorConfigFile, settings.Namespace, time, loggers.CreateLogger<InjectorConfigSource>());
        var cache = new ClusterCache { Name = injectorConfig.Current.ClusterName };
        if (settings.KubernetesUrl is not null && cache.Name.Length == 0)
            throw new StartupException(ExitCode.Usage, "--kubernetes-url requires a clusterName in --injector-config");
        var claimed = cache.Name.Length == 0 ? null : context.Readiness.Add("cluster", "claiming the cluster's name");
        var synced = context.Readiness.Add("cache", "listing Kubernetes resources");
        List<IReconciler> reconcilers = [];
        var clusters = new ClusterReconciler(
            kubernetes, cache, server, settings.Namespace, time, loggers.CreateLogger<ClusterReconciler>())
        {
            Agents = new AgentSet(kubernetes, settings.Namespace, settings.AgentManifest, time),
            HasExternalServers = settings.KubernetesUrl is not null,
            HasTraceEndpoint = injectorConfig.Current.Tracing.Endpoint.Length > 0,
        };
        reconcilers.Add(clusters);
        injectorConfig.Overlay = config => clusters.Overlay(config) with { ClusterName = cache.Name };
        if (settings.RunsPeering)
        {
            reconcilers.Add(
                new PeeringReconciler(cache, kubernetes, server, settings.Namespace, time, loggers.CreateLogger<PeeringReconciler>()));
        }

        var gateways = new GatewayCache(cache, settings.RunsGateways);
        var versions = new VersionClient(server, time, loggers.CreateLogger<VersionClient>());
        var validator = new WorkloadValidator(new ResourceValidator(settings.Namespace, gateways));
        await using var webhooks = new WebhookHost(
            context, settings, kubernetes, cache, injectorConfig, validator, new GateInjector(cache, versions));
        await webhooks.StartAsync(stopping);
        await using var health = new AdminEndpoint(context.Admin(settings.HealthAddress, DrainTimeout));
        await health.StartAsync(stopping);
        context.Ports.Add("health", health.Port);
        context.Ports.Write();

        var resources = new ResourceReconciler(
            cache, gateways, server, kubernetes, () => injectorConfig.Current, settings.Namespace, time,
            loggers.CreateLogger<ResourceReconciler>());
        reconcilers.AddRange(PodReconcilers.Create(settings, cache, gateways, kubernetes, server, injectorConfig, resources, context));
        var informers = Task.WhenAll(
            cache.RunAsync(kubernetes, time, loggers.CreateLogger<ClusterCache>(), stopping),
            FollowInjectorConfigAsync(context, settings, kubernetes, injectorConfig));
        await cache.WhenSyncedAsync(stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        synced.Met();
        var leadership = new Leadership(kubernetes, settings.Namespace, reconcilers, time, loggers.CreateLogger<Leadership>());
        var uid = cache.Namespaces.Get("", "kube-system")?.Metadata.Uid ?? "";
        await (claimed is null
            ? leadership.RunAsync(stopping)
            : new ClusterClaim(server, cache.Name, uid, claimed, time, loggers.CreateLogger<ClusterClaim>())
                .RunAsync(leadership.RunAsync, stopping));
        await informers;
        return ExitCode.Ok;
    }

    /// <summary>Readiness does not wait for this, because roles that were written for an earlier version do not allow it.</summary>
    private static Task FollowInjectorConfigAsync(
        ProgramContext context, ControllerSettings settings, IKubernetes client, InjectorConfigSource source)
    {
        if (settings.InjectorConfigMap is not { } name)
            return Task.CompletedTask;

        var log = context.Logging.Factory.CreateLogger<InjectorConfigSource>();
        var configMap = new ResourceCache<V1ConfigMap>();
        source.Follow(configMap, log);
        var type = new ResourceType("", "v1", "configmaps") { Namespace = settings.Namespace, Name = name };
        return new Informer<V1ConfigMap>(client, type, configMap, context.Time, log).RunAsync(context.Drain.Draining);
    }
}
