using Konsul.Mesh.TestKit.Processes;
using YamlDotNet.RepresentationModel;

namespace Konsul.Mesh.Manifests.Tests;

/// <summary>Renders and checks the manifests of <c>deploy/k8s</c>.</summary>
internal static class ManifestFiles
{
    private static readonly Lazy<Task> Packages = new(InstallPackagesAsync);

    public static string At(string path) => Path.Combine(Programs.Root, "deploy", "k8s", path);

    /// <summary>Runs <c>check.mjs</c> and returns the problems it prints; empty if there are none.</summary>
    public static async Task<string> CheckAsync(ApiServer server, params string[] arguments)
    {
        Tools.Require("node", "npm");
        var kubeconfig = await server.KubeconfigAsync();
        await Packages.Value;
        var (code, output) = await Tools.RunAsync("node", ["check.mjs", "--kubeconfig", kubeconfig, .. arguments]);
        Assert.True(code == (output.Length == 0 ? 0 : 1), $"exit code {code}\n{output}");
        return output;
    }

    public static async Task<string> RenderAsync(string folder)
    {
        Tools.Require("kubectl");
        var (code, output) = await Tools.RunAsync("kubectl", ["kustomize", At(folder)]);
        Assert.True(code == 0, output);
        return output;
    }

    public static YamlNode Find(string rendered, string kind, string name)
    {
        var stream = new YamlStream();
        stream.Load(new StringReader(rendered));
        return stream.Documents.Select(d => d.RootNode).Single(o => (string?)o["kind"] == kind && (string?)o["metadata"]["name"] == name);
    }

    private static async Task InstallPackagesAsync()
    {
        if (File.GetLastWriteTimeUtc(At("check/node_modules/.package-lock.json")) < File.GetLastWriteTimeUtc(At("check/package-lock.json")))
        {
            var (code, output) = await Tools.RunAsync("npm", ["ci", "--ignore-scripts"]);
            Assert.True(code == 0, $"npm ci exited with {code}\n{output}");
        }
    }
}
