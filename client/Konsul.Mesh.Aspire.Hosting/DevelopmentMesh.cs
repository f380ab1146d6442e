using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Konsul.Mesh.Aspire.Hosting;

/// <summary>
/// The mesh of a running app host. References may be added in any order, so the members are configured just before the model starts.
///
/// The intentions are written in the server's ready event. Sidecars wait for the server, which includes that event. Projects take about
/// as long to start as the server, so they start beside it, and count as healthy only once the intentions are there.
/// </summary>
internal sealed class DevelopmentMesh(IResourceBuilder<KonsulResource> server)
{
    private List<ServiceIntentions> _intentions = [];

    public static IResourceBuilder<KonsulResource> Add(IDistributedApplicationBuilder builder, KonsulResource konsul, int? port)
    {
        var server = builder.AddResource(konsul)
            .Running("konsul-server")
            .WithIconName("ShieldKeyhole")
            .WithHttpEndpoint(port, name: KonsulResource.HttpEndpointName, isProxied: false)
            .WithEndpoint(KonsulResource.HttpEndpointName, endpoint => endpoint.TargetHost = LocalPorts.Host)
            .WithUrlForEndpoint(KonsulResource.HttpEndpointName, url =>
            {
                url.Url = $"{url.Url}/ui/";
                url.DisplayText = "Konsul UI";
            });
        var grpc = LocalPorts.Add(konsul, KonsulResource.GrpcEndpointName);
        server.WithArgs(
            "--dev",
            "--default-intention-policy", "deny",
            "--http-addr", LocalPorts.ListenAddress(konsul.Http),
            "--grpc-addr", LocalPorts.ListenAddress(grpc),
            "--raft-addr", $"{LocalPorts.Host}:0",
            "--dns-enabled=false");

        builder.Services.AddHealthChecks();
        builder.Services.ConfigureHttpClientDefaults(http => http.AddHttpMessageHandler(() => new ClosedEndpointAdvice(konsul)));
        builder.Services.AddKeyedSingleton<DataDirectory>(konsul);
        var mesh = new DevelopmentMesh(server);
        builder.Eventing.Subscribe<BeforeStartEvent>(mesh.ConfigureAsync);
        builder.Eventing.Subscribe<ResourceReadyEvent>(konsul, mesh.WriteIntentionsAsync);
        return server;
    }

    private Task ConfigureAsync(BeforeStartEvent start, CancellationToken cancellation)
    {
        var konsul = server.Resource;
        var graph = new CallGraph(konsul.Members, start.Model);
        _intentions = ServiceIntentions.Of(graph);

        var checks = new ResourceChecks(start.Services.GetRequiredService<IOptions<HealthCheckServiceOptions>>().Value);
        checks.Add(konsul, new HttpCheck(konsul.Http, "/ready"));

        // A variable, so that the user's own --data-dir wins.
        var data = start.Services.GetRequiredKeyedService<DataDirectory>(konsul);
        server.WithEnvironment(context => context.EnvironmentVariables.TryAdd("KONSUL_DATA_DIR", data.DataPath));

        // Aspire's Run() does not dispose of its services.
        start.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopped.Register(data.Dispose);

        foreach (var member in graph.Members)
        {
            if (member.UsesLibrary)
            {
                LibrarySetup.Configure(member, graph, konsul, checks);
            }
            else
            {
                SidecarSetup.Configure(member, graph, konsul, checks);
            }

            member.Resource.Annotations.Add(new ResourceUrlsCallbackAnnotation(context => LinkToUiAsync(member, context)));
        }

        return Task.CompletedTask;
    }

    private async Task LinkToUiAsync(MeshMember member, ResourceUrlsCallbackContext context)
    {
        var address = await server.Resource.Http.GetValueAsync(context.CancellationToken);
        context.Urls.Add(new ResourceUrlAnnotation { Url = $"{address}/ui/services/{member.Service}", DisplayText = "Konsul" });
    }

    private async Task WriteIntentionsAsync(ResourceReadyEvent ready, CancellationToken cancellation)
    {
        var log = ready.Services.GetRequiredService<ResourceLoggerService>().GetLogger(server.Resource);
        var writer = new IntentionWriter(server.Resource.Http.Url, log);
        foreach (var intentions in _intentions)
        {
            await writer.WriteAsync(intentions, cancellation);
        }

        server.Resource.HasIntentions = true;
    }
}
