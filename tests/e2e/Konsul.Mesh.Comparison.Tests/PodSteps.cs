using System.Text.RegularExpressions;
using static Konsul.Mesh.Comparison.Tests.ServiceSteps;
using static Konsul.Mesh.Comparison.Tests.Workloads;

namespace Konsul.Mesh.Comparison.Tests;

/// <summary>The steps of rows that start pods of their own or run kubectl.</summary>
internal static class PodSteps
{
    /// <summary>Each port takes a connection between the sidecars, and this many would not fit in their memory limit.</summary>
    public static async Task PortScanAsync(Side s)
    {
        await Task.WhenAll(
            StartAsync(s.Namespace, "scanner", Idle, "labels: {app: web}"),
            StartAsync(s.Namespace, "scanned", Server("lone")));
        var open = await s.AddressAsync("scanned", 8080);
        await s.ExpectAsync("scanned:8080", open, "scanner");

        for (var first = 3000; first < 3700; first += 100)
            await s.Namespace.ExecAsync("scanner", "curl", "-sZ", "--parallel-max", "4", $"{open.Split(':')[0]}:[{first}-{first + 99}]");

        await s.ExpectNowAsync("scanned:8080", open, "scanner");
        foreach (var pod in new[] { "scanner", "scanned" })
            Assert.DoesNotContain((await s.Namespace.PodAsync(pod)).Status.InitContainerStatuses ?? [], c => c.RestartCount > 0);
    }

    public static async Task DebugCopyAsync(Side s, string expected)
    {
        await SelectBlueAsync(s);
        var profile = ComparisonRun.IsRestricted ? "restricted" : "general";
        await using var debug = s.Namespace.Kubectl(
            "debug", "web", "--copy-to", "web-debug", "--profile", profile, "--image", Image, "--", "sleep", "86400");
        Assert.True(await debug.WaitForExitAsync() == 0, debug.Output);
        await s.Namespace.AwaitPodAsync("web-debug", "Ready");
        await s.ExpectNowAsync(expected, from: "web-debug");
    }

    /// <summary>The pod has the default account and a label that names another. Intentions allow only the pod's own name.</summary>
    public static async Task ChartTestAsync(Side s, string expected)
    {
        await SelectBlueAsync(s);
        var spec = $"restartPolicy: Never, containers: [{Curl("app", s.Service)}]";
        await s.Namespace.ApplyAsync("Pod", "orders-test", $"spec: {{{spec}}}", "labels: {app.kubernetes.io/name: orders}");
        await SucceedsAsync(s, "orders-test", "app", expected);
    }

    public static async Task JobAsync(Side s, string expected)
    {
        await SelectBlueAsync(s);
        var spec = $"restartPolicy: Never, containers: [{Curl("app", s.Service)}]";
        await s.Namespace.ApplyAsync("Job", "report", $$"""spec: {backoffLimit: 0, template: {spec: { {{spec}} } } }""");
        await SucceedsAsync(s, await s.Namespace.AwaitJobAsync("report"), "app", expected);
    }

    public static async Task InitContainerAsync(Side s, string expected)
    {
        await SelectBlueAsync(s);
        var spec = $"restartPolicy: Never, initContainers: [{Curl("init", s.Service)}], containers: [{Container("app", "'true'")}]";
        await s.Namespace.ApplyAsync("Pod", "migrate", $"spec: {{{spec}}}");
        await SucceedsAsync(s, "migrate", "init", expected);
    }

    public static async Task TerminatingAsync(Side s, string expected)
    {
        const string Hook = "lifecycle: {preStop: {exec: {command: [sh, -c, 'until [ -e /tmp/done ]; do sleep 1; done']}}}";
        var shared = $"{s.Service}-shared";
        await StartAsync(s.Namespace, "leaving", Server("leaving", 8080, Hook, 300), $"labels: {{app: leaving, {shared}: member}}");
        try
        {
            // A Service that also has a ready pod drops the terminating one, which shows that the deletion is known.
            await s.Namespace.LabelAsync("blue", shared, "member");
            await s.ServiceAsync($"{shared}: member", name: shared);
            await SelectAsync(s, "app: leaving", "http:80:8080", "", expected);
            await s.ExpectAsync($"blue:8080 {expected}", shared);
            await s.UnderLoadAsync(expected, async () =>
            {
                await s.Namespace.DeletePodAsync("leaving");
                await s.ExpectAsync("blue:8080", shared);
            });
        }
        finally
        {
            await s.Namespace.ExecAsync("leaving", "touch", "/tmp/done");
        }
    }

    public static async Task NotReadyAsync(Side s, string expected)
    {
        var spec = Server("unready", container: "readinessProbe: {tcpSocket: {port: 9}}");
        await StartAsync(s.Namespace, "unready", spec, "labels: {app: unready}", "Running");
        await SelectAsync(s, "app: unready", "http:80:8080", "publishNotReadyAddresses: true", expected);
        await SelectAsync(s, "app: unready", "http:80:8080", "publishNotReadyAddresses: false", Responses.Unreachable);
    }

    public static async Task PortForwardAsync(Side s, int port, string expected)
    {
        await s.ExpectAsync(expected, $"127.0.0.1:{port}", from: "blue");
        await using var forward = s.Namespace.Kubectl("port-forward", "--address", "127.0.0.1", "blue", $":{port}");
        await forward.WaitForLineAsync("Forwarding from");
        using var http = new HttpClient();
        Assert.Equal(expected, await http.GetStringAsync($"http://{Regex.Match(forward.StandardOutput, @"127\.0\.0\.1:\d+").Value}/"));
    }

    public static async Task StatefulSetAsync(Side s, string name, string ports, params string[] replicas)
    {
        await s.ServiceAsync($"app: {name}", ports, "clusterIP: None");
        await s.Namespace.ApplyAsync("StatefulSet", name, $$"""
            spec: {
              serviceName: {{s.Service}},
              replicas: {{replicas.Length}},
              podManagementPolicy: Parallel,
              selector: {matchLabels: {app: {{name}} } },
              template: {metadata: {labels: {app: {{name}} } }, spec: { {{Server(name)}} } }
            }
            """);
        foreach (var (ordinal, expected) in replicas.Index())
        {
            await s.Namespace.AwaitPodAsync($"{name}-{ordinal}", "Ready");
            await s.ExpectAsync(expected, $"{name}-{ordinal}.{s.Service}:8080");
        }

        Assert.Subset(replicas.ToHashSet(), (await s.CallAsync($"{s.Service}:8080")).Summary.Split(' ').ToHashSet());
    }

    private static async Task SucceedsAsync(Side s, string pod, string container, string expected)
    {
        var phase = (await s.Namespace.AwaitPodAsync(pod, "Succeeded", "Failed")).Status.Phase;
        var log = await s.Namespace.LogAsync(pod, container);
        Assert.True(phase == "Succeeded" && log == expected, $"pod {pod} must succeed with \"{expected}\", but {phase} with \"{log}\"");
    }
}
