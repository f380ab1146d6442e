using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Network;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Manifests.Tests;

/// <summary>
/// An API server with a release for external servers. No pods run, so the controller is a process, with the arguments, files and
/// service account of its Deployment.
/// </summary>
internal sealed class MemberCluster(int maxStreams = 0) : IAsyncDisposable
{
    private readonly ApiServer _api = new() { MaxStreams = maxStreams };
    private readonly TemporaryFolder _folder = new();
    private ProgramProcess? _controller;

    public ProgramProcess Controller => _controller!;

    /// <summary>Between the controller and the API server.</summary>
    public FaultyRelay Relay { get; } = new(target: 0);

    /// <summary>Replaces an earlier release.</summary>
    /// <param name="roots">The PEM that verifies the servers.</param>
    public async Task InstallAsync(string values, string roots, string token)
    {
        Tools.Require("helm");
        if (_controller is not null)
        {
            await _controller.DisposeAsync();
            await RunAsync("helm", "uninstall konsul");
        }

        var admin = await _api.KubeconfigAsync();
        var (config, pki) = (await File.ReadAllTextAsync(admin), Path.Combine(Path.GetDirectoryName(admin)!, "pki"));
        var url = Chart.Parse(config).Single()["clusters"]![0]!["cluster"]!["server"];
        await RunAsync(
            "helm", $"install konsul --set={values},externalServers.kubernetesURL={url},acl.existingSecret=t,tls.existingSecret=ca",
            Chart.Folder);

        // The API server has no route to the webhooks' Service.
        await KubectlAsync("delete mutatingwebhookconfigurations,validatingwebhookconfigurations --all");
        foreach (var (name, text) in JsonNode.Parse(await KubectlAsync("get configmap konsul-injector -o jsonpath={.data}"))!.AsObject())
            Write($"etc/konsul/{name}", (string)text!);
        Write("var/run/konsul/tls/ca.crt", roots);
        Write("var/run/konsul/acl/token", token);
        Write("var/run/konsul/reviewer/ca.crt", await File.ReadAllTextAsync(Path.Combine(pki, "apiserver.crt")));
        Write("var/run/konsul/reviewer/token", await KubectlAsync("create token konsul-server"));
        config = config.Replace("pki/", $"{pki}/", StringComparison.Ordinal);
        config = Regex.Replace(config, "token: \".*\"", $"token: {await KubectlAsync("create token konsul-controller")}");
        Relay.Target = new Uri($"{url}").Port;
        config = config.Replace($"{url}", $"https://{Relay.Address}", StringComparison.Ordinal);
        var listed = await KubectlAsync("get deployment konsul-controller -o jsonpath={.spec.template.spec.containers[0].args}");
        var arguments = JsonNode.Parse(listed)!.AsArray().Select(argument => Regex.Replace(
            $"{argument}".Replace("=/", $"={_folder.Path}/", StringComparison.Ordinal), @"\[::]:.*", $"127.0.0.1:{FreePorts.Next()}"));
        _controller = ProgramProcess.Start(
            "controller", Programs.In(Programs.Folder, "konsul-controller"), [.. arguments, $"--kubeconfig={Write("kubeconfig", config)}"]);
    }

    public Task ApplyAsync(string yaml, string ns = "konsul-system") => RunAsync("kubectl", $"-n {ns} apply -f", Write("input.yaml", yaml));

    /// <summary>For objects in several namespaces.</summary>
    public Task ApplyFileAsync(string file) => RunAsync("kubectl", "--namespace= apply -f", file);

    /// <param name="command">Arguments, separated by spaces.</param>
    public Task<string> KubectlAsync(string command) => RunAsync("kubectl", command);

    public Task PrintsAsync(string command, string expected) => Eventually.HoldsAsync($"kubectl {command} prints {expected}", async () =>
    {
        Controller.ThrowIfEnded();
        return await KubectlAsync(command) is var output && output == expected ? null : $"{output}\n{Controller.Output}";
    });

    public Task HasSecretAsync(string name, string data) => PrintsAsync(
        $"get secret {name} --ignore-not-found -o jsonpath={{.data.data}}", Convert.ToBase64String(Encoding.UTF8.GetBytes(data)));

    public async ValueTask DisposeAsync()
    {
        await (_controller?.DisposeAsync() ?? default);
        await _api.DisposeAsync();
        Relay.Dispose();
        _folder.Dispose();
    }

    private string Write(string name, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(_folder.File(name))!);
        File.WriteAllText(_folder.File(name), text);
        return _folder.File(name);
    }

    private async Task<string> RunAsync(string tool, string command, params string[] paths)
    {
        var (code, output) = await Tools.RunAsync(
            tool, [$"--kubeconfig={await _api.KubeconfigAsync()}", "--namespace=konsul-system", .. command.Split(' '), .. paths],
            new() { ["KUBECACHEDIR"] = _folder.File("cache") });
        Assert.True(code == 0, output);
        return output.Trim();
    }
}
