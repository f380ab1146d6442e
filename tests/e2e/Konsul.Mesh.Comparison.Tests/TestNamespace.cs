using System.Text;
using k8s;
using k8s.Models;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Comparison.Tests;

/// <summary>A Kubernetes namespace. It calls the API directly, because a kubectl process for each call would starve the pods.</summary>
internal sealed class TestNamespace(Kubernetes client, string name, bool meshed)
{
    public string Name => name;

    public bool Meshed => meshed;

    public Task CreateAsync()
    {
        var labels = new Dictionary<string, string> { ["e2e"] = "comparison" };
        if (ComparisonRun.IsRestricted)
        {
            labels["pod-security.kubernetes.io/enforce"] = "restricted";
        }

        if (meshed)
        {
            labels["konsul.io/inject"] = "enabled";
        }

        return client.CoreV1.CreateNamespaceAsync(new V1Namespace { Metadata = new V1ObjectMeta { Name = name, Labels = labels } });
    }

    public async Task DeleteAsync()
    {
        await client.CoreV1.DeleteNamespaceAsync(name);
        await Eventually.HoldsAsync(
            $"namespace {name} is gone",
            async () => (await client.CoreV1.ListNamespaceAsync(fieldSelector: $"metadata.name={name}")).Items.Count == 0);
    }

    /// <summary>Server-side apply. <paramref name="fields"/> and <paramref name="metadata"/> are entries of YAML flow mappings.</summary>
    public async Task ApplyAsync(string kind, string objectName, string fields = "", string metadata = "")
    {
        var version = kind switch
        {
            "StatefulSet" => "apps/v1",
            "Job" => "batch/v1",
            "EndpointSlice" => "discovery.k8s.io/v1",
            "ServiceIntentions" => "konsul.io/v1alpha1",
            _ => "v1",
        };
        var resource = kind.ToLowerInvariant().TrimEnd('s') + "s";
        var path = $"{(version == "v1" ? "api" : "apis")}/{version}/namespaces/{name}/{resource}/{objectName}";
        var yaml = $$"""--- {apiVersion: {{version}}, kind: {{kind}}, metadata: {name: {{objectName}}, {{metadata}} }, {{fields}} }""";
        using var response = await client.HttpClient.PatchAsync(
            new Uri(client.BaseUri, $"{path}?fieldManager=comparison&fieldValidation=Strict"),
            new StringContent(yaml, Encoding.UTF8, "application/apply-patch+yaml"));
        Assert.True(response.IsSuccessStatusCode, $"{kind} {objectName} is refused: {await response.Content.ReadAsStringAsync()}");
    }

    public Task<V1Pod> PodAsync(string pod) => client.CoreV1.ReadNamespacedPodAsync(pod, name);

    public Task<V1Service> ServiceAsync(string service) => client.CoreV1.ReadNamespacedServiceAsync(service, name);

    public Task DeletePodAsync(string pod) => client.CoreV1.DeleteNamespacedPodAsync(pod, name);

    public Task LabelAsync(string pod, string key, string value) => client.CoreV1.PatchNamespacedPodAsync(
        new V1Patch($$"""{"metadata": {"labels": {"{{key}}": "{{value}}"} } }""", V1Patch.PatchType.MergePatch), pod, name);

    /// <summary>Waits for one of these phases or conditions, and checks that the pod has a sidecar only if it should.</summary>
    public async Task<V1Pod> AwaitPodAsync(string pod, params string[] states)
    {
        V1Pod found = null!;
        await Polling.UntilAsync($"pod {pod} is {string.Join(" or ", states)}", Eventually.DefaultTimeout, async () =>
        {
            found = await PodAsync(pod);
            var conditions = found.Status.Conditions ?? [];
            return states.Contains(found.Status.Phase) || conditions.Any(c => c.Status == "True" && states.Contains(c.Type))
                ? null
                : $"{found.Status.Phase}, {conditions.FirstOrDefault(c => c.Message is not null)?.Message}";
        });
        var injected = found.Spec.InitContainers?.Any(container => container.Name == "konsul-proxy") ?? false;
        var optsOut = found.GetLabel("konsul.io/inject") == "disabled";
        Assert.True(injected == (meshed && !optsOut), $"pod {pod} has {(injected ? "a" : "no")} sidecar");
        return found;
    }

    /// <summary>Waits until the Job has ended, and returns the name of its pod.</summary>
    public async Task<string> AwaitJobAsync(string job)
    {
        await Polling.UntilAsync($"job {job} ends", Eventually.DefaultTimeout, async () =>
            (await client.BatchV1.ReadNamespacedJobAsync(job, name)).Status is { Succeeded: > 0 } or { Failed: > 0 } ? null : "active");
        return (await client.CoreV1.ListNamespacedPodAsync(name, labelSelector: $"job-name={job}")).Items.Single().Name();
    }

    public async Task<string> LogAsync(string pod, string container)
    {
        using var reader = new StreamReader(await client.CoreV1.ReadNamespacedPodLogAsync(pod, name, container));
        return (await reader.ReadToEndAsync()).Trim();
    }

    /// <summary>Runs the command in the container <c>app</c> and returns its standard output, whatever the exit code.</summary>
    public async Task<string> ExecAsync(string pod, params string[] command)
    {
        using var deadline = new CancellationTokenSource(Eventually.DefaultTimeout);
        using var socket = await client.WebSocketNamespacedPodExecAsync(
            pod, name, command, "app", stderr: false, stdin: false, stdout: true, tty: false, cancellationToken: deadline.Token);
        using var channels = new StreamDemuxer(socket);
        using var reader = new StreamReader(channels.GetStream(ChannelIndex.StdOut, null));
        channels.Start();

        // The stream has only blocking reads.
        var output = Task.Factory.StartNew(reader.ReadToEnd, deadline.Token, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        return (await output.WaitAsync(deadline.Token)).Trim();
    }

    public ProgramProcess Kubectl(params string[] arguments) =>
        ProgramProcess.Start("kubectl", "kubectl", ["--kubeconfig", ComparisonRun.Kubeconfig, "-n", name, .. arguments]);
}
