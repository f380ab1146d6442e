using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;

namespace Konsul.Mesh.Aspire.Hosting;

/// <summary>Adds Konsul Mesh to an Aspire app host.</summary>
public static class KonsulHostingExtensions
{
    /// <summary>
    /// Adds a mesh, whose members may call only the members that they reference. Running the app host starts a development server.
    /// Publishing leaves the server out, and writes the intentions as Kubernetes resources to <c>NAME-intentions.yaml</c>.
    /// </summary>
    /// <param name="builder">The app host's builder.</param>
    /// <param name="name">The name of the server's resource.</param>
    /// <param name="port">The port of the server's API and web UI, on 127.0.0.1. Default: a free port.</param>
    public static IResourceBuilder<KonsulResource> AddKonsul(
        this IDistributedApplicationBuilder builder, [ResourceName] string name = "konsul", int? port = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);
        if (port is < 1 or > ushort.MaxValue)
        {
            throw new ArgumentOutOfRangeException(nameof(port), port, $"The port must be between 1 and {ushort.MaxValue}.");
        }

        var konsul = new KonsulResource(name, builder.AppHostDirectory);
        return builder.ExecutionContext.IsPublishMode ? MeshPublisher.Add(builder, konsul) : DevelopmentMesh.Add(builder, konsul, port);
    }

    /// <summary>
    /// Makes a project a member of the mesh, under its resource's name in lower case. The project must call <c>AddKonsulMesh()</c> of the
    /// package Konsul.Mesh.AspNetCore. Its HTTP endpoints are closed, except those that are marked as external.
    /// </summary>
    /// <param name="project">The project.</param>
    /// <param name="konsul">The mesh.</param>
    public static IResourceBuilder<ProjectResource> WithKonsul(
        this IResourceBuilder<ProjectResource> project, IResourceBuilder<KonsulResource> konsul)
    {
        ArgumentNullException.ThrowIfNull(project);
        ArgumentNullException.ThrowIfNull(konsul);

        Join(new MeshMember(project.Resource), konsul);
        return project;
    }

    /// <summary>
    /// Makes an executable a member of the mesh, under its resource's name in lower case, and starts a sidecar for it. Its references to
    /// other members lead to ports of that sidecar. A project from <c>AddDotnetProject</c> gets no sidecar: like any other project, it must
    /// call <c>AddKonsulMesh()</c>.
    /// </summary>
    /// <typeparam name="T">The kind of executable.</typeparam>
    /// <param name="executable">The executable.</param>
    /// <param name="konsul">The mesh.</param>
    /// <param name="endpointName">The endpoint for the mesh's calls. Default: the first <c>http</c> one, or else the first.</param>
    public static IResourceBuilder<T> WithKonsul<T>(
        this IResourceBuilder<T> executable, IResourceBuilder<KonsulResource> konsul, [EndpointName] string? endpointName = null)
        where T : ExecutableResource
    {
        ArgumentNullException.ThrowIfNull(executable);
        ArgumentNullException.ThrowIfNull(konsul);

        var member = new MeshMember(executable.Resource, endpointName);
        if (member.UsesLibrary && endpointName is not null)
        {
            throw new ArgumentException("All HTTP endpoints of a project are in the mesh, so it cannot name one.", nameof(endpointName));
        }

        Join(member, konsul);
        if (!member.UsesLibrary && executable.ApplicationBuilder.ExecutionContext.IsRunMode)
        {
            member.Sidecar = SidecarSetup.AddResource(executable.Resource, konsul);
            executable.WaitFor(member.Sidecar);
        }

        return executable;
    }

    private static void Join(MeshMember member, IResourceBuilder<KonsulResource> konsul)
    {
        if (member.Resource.HasAnnotationOfType<MeshMember>())
        {
            throw new InvalidOperationException($"The resource '{member.Resource.Name}' is already in a mesh. Call WithKonsul only once.");
        }

        member.Resource.Annotations.Add(member);
        konsul.Resource.Members.Add(member);
    }
}
