using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Manifests.Tests;

/// <summary>Applies what konsulctl migrate ingress prints to a real API server, whose CRDs limit more than the controller does.</summary>
internal static class MigratedIngresses
{
    private const string Annotations = """
        nginx.ingress.kubernetes.io/auth-type: basic, nginx.ingress.kubernetes.io/auth-secret: users,
            nginx.ingress.kubernetes.io/enable-cors: "true", nginx.ingress.kubernetes.io/proxy-read-timeout: "3600",
            nginx.ingress.kubernetes.io/app-root: /ui, nginx.ingress.kubernetes.io/upstream-vhost: app
        """;

    /// <summary>What the charts of other projects render, if the corpus has it.</summary>
    public static IEnumerable<string> RenderedCharts()
    {
        var corpus = Environment.GetEnvironmentVariable("KONSUL_CORPUS") ?? Path.Combine(Programs.Root, "..", "shared", "corpus");
        var folder = Path.Combine(corpus, "ingress");
        return Directory.Exists(folder) ? Directory.GetFiles(folder, "*.yaml").Order() : [];
    }

    /// <summary>Adds more hosts than a Gateway has listeners, and more paths than a route has rules.</summary>
    public static string OfManyHosts(string ingresses)
    {
        var hosts = Enumerable.Range(0, 66).Select(number => $"h{number}.test").ToList();
        var paths = string.Join(", ", Enumerable.Range(0, 20).Select(number => PathTo($"/p{number}")));
        var rules = hosts.Select(host => $"{{host: {host}, http: {{paths: [{(host == hosts[0] ? paths : PathTo("/"))}]}}}}");
        return $$"""
            {{ingresses}}
            ---
            apiVersion: networking.k8s.io/v1
            kind: Ingress
            metadata: {name: many, namespace: prod, annotations: { {{Annotations}} } }
            spec: {tls: [{hosts: ["*.test"], secretName: shop-tls}], rules: [{{string.Join(", ", rules)}}]}
            """;

        static string PathTo(string path) =>
            $"{{path: {path}, pathType: Prefix, backend: {{service: {{name: web, port: {{number: 80}}}}}}}}";
    }

    /// <param name="manifests">They are applied too, for their Services. Their objects are in the namespace prod.</param>
    public static async Task AssertAcceptedAsync(MemberCluster cluster, string name, string manifests)
    {
        using var folder = new TemporaryFolder();
        await File.WriteAllTextAsync(folder.File("in.yaml"), manifests);
        var command = $"\"$0\" migrate ingress in.yaml -n prod --gateway blog/{name} --ignore server-snippet > out.yaml";
        await using var migrate = ProgramProcess.Start(
            "konsulctl", "/bin/sh", ["-c", command, Programs.Ctl], workingDirectory: folder.Path);
        Assert.True(await migrate.WaitForExitAsync() == 0, migrate.Output);

        await cluster.KubectlAsync($"apply -f {folder.File("in.yaml")} --namespace=prod");
        await cluster.ApplyFileAsync(folder.File("out.yaml"));

        const string Conditions = "{range.items[*]}{.metadata.name}={.status.parents[*].conditions[*].status};{end}";
        await Eventually.HoldsAsync($"the routes of {name} are accepted", async () =>
        {
            var routes = (await cluster.KubectlAsync($"-n prod get httproute,tlsroute -o jsonpath={Conditions}")).Split(';')[..^1];
            Assert.NotEmpty(routes);
            return routes.FirstOrDefault(route => route.EndsWith('=') || route.Contains("False"));
        });
    }
}
