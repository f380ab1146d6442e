using Aspire.Hosting.ApplicationModel;

namespace Konsul.Mesh.Aspire.Hosting;

/// <summary>The development server of a mesh. Its endpoint <c>http</c> serves the API and the web UI.</summary>
public sealed class KonsulResource : ExecutableResource
{
    internal const string HttpEndpointName = "http";
    internal const string GrpcEndpointName = "grpc";

    internal KonsulResource(string name, string workingDirectory)
        : base(name, PackagedPrograms.Dotnet, workingDirectory)
    {
    }

    internal List<MeshMember> Members { get; } = [];

    internal EndpointReference Http => new(this, HttpEndpointName);

    /// <summary>Where members connect.</summary>
    internal ReferenceExpression GrpcAddress => LocalPorts.ClientAddress(new EndpointReference(this, GrpcEndpointName));
}
