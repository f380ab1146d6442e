using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;

namespace Konsul.Mesh.Aspire.Hosting;

/// <summary>A resource in a mesh. Its endpoints are known only once the app host has built the whole model.</summary>
/// <param name="resource">A project, which uses the library, or an executable, which gets a sidecar.</param>
/// <param name="endpointName">The endpoint that an executable chose for the mesh's calls.</param>
internal sealed class MeshMember(IResourceWithEndpoints resource, string? endpointName = null) : IResourceAnnotation
{
    public IResourceWithEndpoints Resource => resource;

    /// <summary>In lower case, because it is also the host in URLs and the name of a Kubernetes resource.</summary>
    public string Service { get; } = resource.Name.ToLowerInvariant();

    /// <summary>True for the projects of both AddProject and AddDotnetProject, although the latter are executables.</summary>
    public bool UsesLibrary => resource is IDotnetProgramResource;

    /// <summary>Null for a project, and when publishing.</summary>
    public IResourceBuilder<ExecutableResource>? Sidecar { get; set; }

    /// <summary>The endpoints whose calls arrive through the mesh: a project's HTTP endpoints, or one endpoint of an executable.</summary>
    public IReadOnlyList<EndpointAnnotation> MeshEndpoints => field ??= FindMeshEndpoints();

    /// <summary>Whether clients outside the mesh may call it too.</summary>
    public bool IsExternal => MeshEndpoints.Any(endpoint => endpoint.IsExternal);

    /// <summary>Whether the mesh sees its calls as HTTP. A sidecar passes an executable's own HTTPS through as TCP.</summary>
    public bool SpeaksHttp => UsesLibrary || MeshEndpoints is [{ UriScheme: "http" }];

    /// <summary>Names are compared, because publishing replaces some resources with containers of the same name.</summary>
    public bool Is(IResource other) => string.Equals(other.Name, resource.Name, StringComparison.OrdinalIgnoreCase);

    public bool Serves(EndpointReference reference) =>
        Is(reference.Resource) && MeshEndpoints.Any(endpoint => HasName(endpoint, reference.EndpointName));

    private static bool HasName(EndpointAnnotation endpoint, string name) =>
        string.Equals(endpoint.Name, name, StringComparison.OrdinalIgnoreCase);

    private EndpointAnnotation[] FindMeshEndpoints()
    {
        var endpoints = resource.Annotations.OfType<EndpointAnnotation>().ToList();
        if (UsesLibrary)
        {
            return [.. endpoints.Where(endpoint => endpoint.UriScheme is "http" or "https")];
        }

        if (endpointName is null)
        {
            var preferred = endpoints.Find(endpoint => endpoint.UriScheme == "http") ?? endpoints.FirstOrDefault();
            return preferred is null ? [] : [preferred];
        }

        var named = endpoints.Find(endpoint => HasName(endpoint, endpointName))
            ?? throw new DistributedApplicationException($"WithKonsul names the endpoint '{endpointName}', which '{resource.Name}' lacks.");
        return [named];
    }
}
