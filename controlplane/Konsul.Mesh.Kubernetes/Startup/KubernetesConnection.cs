using k8s;
using k8s.Exceptions;
using Konsul.Mesh.Hosting;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Kubernetes.Configuration;
using Konsul.Mesh.Kubernetes.Runtime;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Startup;

/// <summary>Creates a program's Kubernetes client.</summary>
internal static class KubernetesConnection
{
    /// <param name="kubeconfig">Null for the pod's service account.</param>
    public static IKubernetes Open(ProgramContext context, string? kubeconfig) =>
        ClientFactory.Create(ReadConfig(kubeconfig), context.Time, context.Logging.Factory.CreateLogger(typeof(ClientFactory)));

    private static KubernetesClientConfiguration ReadConfig(string? kubeconfig)
    {
        try
        {
            var config = kubeconfig is null
                ? KubernetesClientConfiguration.InClusterConfig()
                : KubernetesClientConfiguration.BuildConfigFromConfigFile(kubeconfig);
            config.UserAgent = $"konsul-controller/{ControllerOptions.Schema.Version}";
            return config;
        }
        catch (KubeConfigException e)
        {
            throw kubeconfig is null
                ? new StartupException(ExitCode.Usage, "--kubeconfig is required outside a pod with a service account token", e)
                : new StartupException(ExitCode.BadFile, $"--kubeconfig: {e.Message}", e);
        }
    }
}
