using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Pipelines;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Aspire.Hosting;

/// <summary>The mesh of an app host that is being published. The cluster has its own servers and injects its own sidecars.</summary>
internal sealed class MeshPublisher(KonsulResource konsul)
{
    private List<ServiceIntentions> _intentions = [];

    private string Name => $"{konsul.Name}-intentions";

    public static IResourceBuilder<KonsulResource> Add(IDistributedApplicationBuilder builder, KonsulResource konsul)
    {
        var publisher = new MeshPublisher(konsul);
        builder.Eventing.Subscribe<BeforeStartEvent>(publisher.ConfigureAsync);
        builder.Pipeline.AddStep($"publish-{publisher.Name}", publisher.WriteAsync, requiredBy: WellKnownPipelineSteps.Publish);

        // The resource stays out of the model, so no publisher sees it.
        return builder.CreateResourceBuilder(konsul);
    }

    private Task ConfigureAsync(BeforeStartEvent start, CancellationToken cancellation)
    {
        var graph = new CallGraph(konsul.Members, start.Model);
        _intentions = ServiceIntentions.Of(graph);
        foreach (var member in graph.Members.Where(member => member.UsesLibrary))
        {
            new AddressRewriter(member, graph, upstreams: null).Install();

            // A container has no certificate for HTTPS; the platform's ingress terminates it.
            foreach (var endpoint in member.MeshEndpoints.Where(endpoint => endpoint is { IsExternal: true, UriScheme: "http" }))
            {
                var reference = new EndpointReference(member.Resource, endpoint);
                member.Resource.Annotations.Add(
                    new EnvironmentCallbackAnnotation(variables => LibrarySetup.OpenExternalEndpoint(variables, reference, "*")));
            }
        }

        return Task.CompletedTask;
    }

    private async Task WriteAsync(PipelineStepContext context)
    {
        var folder = Directory.CreateDirectory(context.Services.GetRequiredService<IPipelineOutputService>().GetOutputDirectory());
        var file = Path.Combine(folder.FullName, $"{Name}.yaml");
        string[] lines =
        [
            "# Generated from the references in the Aspire app host. Apply it in the namespace of the apps.",
            .. _intentions.SelectMany(intentions => intentions.ToKubernetesResource()),
        ];
        await File.WriteAllTextAsync(file, $"{string.Join('\n', lines)}\n", context.CancellationToken);
        context.Logger.LogInformation("Wrote the intentions of {Count} services to {File}.", _intentions.Count, file);
    }
}
