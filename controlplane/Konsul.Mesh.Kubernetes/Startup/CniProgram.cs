using System.Runtime.Versioning;
using k8s.Models;
using Konsul.Mesh.Hosting;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Kubernetes.Cni;
using Konsul.Mesh.Kubernetes.Configuration;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Net;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Startup;

/// <summary>Composes the CNI daemon, <c>konsul-controller cni</c>, and runs it until it is told to stop.</summary>
internal static class CniProgram
{
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(15);

    public static Task<int> RunAsync(ProcessEnvironment environment) => ProgramRunner.RunAsync(
        CniOptions.Schema,
        environment,
        CniSettings.From,
        (context, settings) => OperatingSystem.IsLinux()
            ? RunAsync(context, settings)
            : throw new StartupException(ExitCode.Usage, $"the CNI daemon is not supported on {Platform.Name}"),
        instanceId: settings => settings.Node);

    [SupportedOSPlatform("linux")]
    private static async Task<int> RunAsync(ProgramContext context, CniSettings settings)
    {
        var (time, log) = (context.Time, context.Logging.Factory.CreateLogger<PluginInstaller>());
        using var signals = context.WatchSignals(DrainTimeout);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(context.Drain.Draining);
        using var kubernetes = KubernetesConnection.Open(context, settings.Kubeconfig);
        using var firewall = new Nftables(time);
        var processes = OpenProcesses(settings.ProcDirectory);
        var pods = new ResourceCache<V1Pod>();
        var ofNode = new ResourceType("", "v1", "pods") { FieldSelector = $"spec.nodeName={settings.Node}" };
        var informer = new Informer<V1Pod>(kubernetes, ofNode, pods, time, log);
        var config = new ConfigDirectory(settings.ConfigDirectory, settings.Socket);
        var installer = new PluginInstaller(config, new PluginBinary(settings.Plugin, settings.BinDirectory), time, log);
        var requests = new PluginRequests(pods, processes, firewall, FindProblem, time, log);
        using (var listener = new PluginListener(settings.Socket, time, log))
        {
            Task[] loops =
            [
                informer.RunAsync(stop.Token),
                listener.RunAsync(requests.AnswerAsync, stop.Token),
                Task.Run(() => installer.RunAsync(stop.Token)),
                Task.Run(() => new CaptureRepair(pods, processes, firewall, time, log).RunAsync(stop.Token)),
            ];

            // A loop that fails ends the daemon, so that the kubelet starts a whole one.
            await Task.WhenAny(loops);
            await stop.CancelAsync();
            await Task.WhenAll(loops);
        }

        // CRI-O deletes a pod with the configuration that it created the pod with.
        await installer.UninstallAsync(keepsBinary: processes.Runs("crio"));
        return ExitCode.Ok;

        string? FindProblem() => informer.Synced.IsCompleted ? installer.Problem : "the node's pods are not listed yet";
    }

    private static NodeProcesses OpenProcesses(string directory)
    {
        var processes = new NodeProcesses(directory);
        try
        {
            _ = processes.NodeNetwork();
            return processes;
        }
        catch (CniException e)
        {
            throw new StartupException(ExitCode.Unavailable, e.Message, e);
        }
    }
}
