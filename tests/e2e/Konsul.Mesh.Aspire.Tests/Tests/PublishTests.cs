using System.Text.Json.Nodes;
using Aspire.Hosting.Testing;

namespace AspireTests;

public sealed class PublishTests : IDisposable
{
    private readonly DirectoryInfo _output = Directory.CreateTempSubdirectory();

    private string IntentionsFile => Path.Combine(_output.FullName, "konsul-intentions.yaml");

    private string[] PublishArguments => ["--operation", "publish", "--step", "publish", "--output-path", _output.FullName];

    public void Dispose() => _output.Delete(recursive: true);

    [Fact]
    public async Task Publish_TheStarter_WritesValidKubernetesResources()
    {
        await RunStarterAsync(PublishArguments);

        Assert.Equal(
            """
            # Generated from the references in the Aspire app host. Apply it in the namespace of the apps.
            ---
            apiVersion: konsul.io/v1alpha1
            kind: ServiceIntentions
            metadata: {name: "apiservice"}
            spec:
              destination: {name: "apiservice"}
              sources:
                - {name: "webfrontend", action: allow}
                - {name: "*", namespace: "*", action: deny}

            """,
            File.ReadAllText(IntentionsFile));
        await Command.RunAsync(Command.Konsulctl, "validate", IntentionsFile);
    }

    [Fact]
    public async Task Manifest_OfTheStarter_HasMeshAddressesAndNoDevelopmentServer()
    {
        var file = Path.Combine(_output.FullName, "manifest.json");

        await RunStarterAsync("--publisher", "manifest", "--output-path", file);

        var resources = JsonNode.Parse(File.ReadAllText(file))!["resources"]!.AsObject();
        var variables = resources["webfrontend"]!["env"]!;
        Assert.Equal(["apiservice", "webfrontend"], resources.Select(resource => resource.Key));
        Assert.Equal("http://apiservice", (string?)variables["services__apiservice__http__0"]);
        Assert.Equal("http://*:{webfrontend.bindings.http.targetPort}", (string?)variables["Kestrel__Endpoints__http__Url"]);
        Assert.DoesNotContain("Kestrel", resources["apiservice"]!.ToJsonString());
        Assert.DoesNotContain("Konsul__", resources.ToJsonString());
    }

    [Fact]
    public async Task Publish_WritesTheIntentionsThatTheDevelopmentServerHas()
    {
        var publisher = DistributedApplication.CreateBuilder(PublishArguments);
        Compose(publisher);
        Assert.DoesNotContain(publisher.Resources, resource => resource.Name is "konsul" or "Api-sidecar");
        await publisher.Build().RunAsync().WaitAsync(TestApp.Patience);

        await using var app = new TestApp();
        Compose(app.Builder);
        foreach (var resource in app.Builder.Resources.Where(resource => resource.Name != "konsul"))
        {
            app.Builder.CreateResourceBuilder(resource).WithExplicitStart();
        }

        await app.StartAsync();
        await app.App.ResourceNotifications.WaitForResourceHealthyAsync("konsul").WaitAsync(TestApp.Patience);
        var development = await IntentionsAsync(app);
        Assert.Equal(["*/* deny api", "*/* deny no", "default/no allow api", "default/web allow api", "default/no allow web"], development);

        var server = app.App.GetEndpoint("konsul", "http");
        foreach (var service in new[] { "api", "no", "web" })
        {
            (await TestApp.Http.DeleteAsync(new Uri(server, $"/v1/config/service-intentions/{service}"))).EnsureSuccessStatusCode();
        }

        Assert.Empty(await IntentionsAsync(app));
        await Command.RunAsync(Command.Konsulctl, "config", "write", IntentionsFile, "--address", server.Authority);
        Assert.Equal(development, await IntentionsAsync(app));
    }

    /// <summary>YAML would read the name "no" as a Boolean.</summary>
    private static void Compose(IDistributedApplicationBuilder builder)
    {
        var konsul = builder.AddKonsul();
        var api = builder.AddExecutable("Api", "python3", ".").WithHttpEndpoint().WithKonsul(konsul).GetEndpoint("http");
        var web = builder.AddProject<Projects.Starter_Web>("web").WithKonsul(konsul).WithExternalHttpEndpoints().WithReference(api);
        builder.AddProject<Projects.Relay>("no").WithKonsul(konsul).WithReference(web).WithEnvironment("API", api);
    }

    private static async Task<List<string>> IntentionsAsync(TestApp app)
    {
        var intentions = JsonNode.Parse(await app.GetAsync("konsul", "/v1/connect/intentions"))!.AsArray();
        return
        [
            .. from intention in intentions
               let text = $"{intention["SourceNS"]}/{intention["SourceName"]} {intention["Action"]} {intention["DestinationName"]}"
               orderby (string?)intention["Action"] descending, (string?)intention["DestinationName"], text
               select text,
        ];
    }

    private static Task<string> RunStarterAsync(params string[] arguments) =>
        Command.RunAsync("dotnet", ["run", "--no-build", "--project", Projects.Starter_AppHost.ProjectPath, "--", .. arguments]);
}
