using Aspire.Hosting.ApplicationModel;

namespace Konsul.Mesh.Aspire.Hosting;

/// <summary>The development server of a mesh. Its endpoint <c>http</c> serves the API and the web UI.</summary>
public sealed class KonsulResource : ExecutableResource
{
    internal const string HttpEndpointName = "http";
    internal const string GrpcEndpointName = "grpc";

    private volatile bool _hasIntentions;

    internal KonsulResource(string name, string workingDirectory)
        : base(name, PackagedPrograms.Dotnet, workingDirectory)
    {
    }

    internal List<MeshMember> Members { get; } = [];

    /// <summary>Whether the members' intentions have been written to the server.</summary>
    internal bool HasIntentions
    {
        get => _hasIntentions;
        set => _hasIntentions = value;
    }

    internal EndpointReference Http => new(this, HttpEndpointName);

    /// <summary>Where members connect.</summary>
    internal ReferenceExpression GrpcAddress => LocalPorts.ClientAddress(new EndpointReference(this, GrpcEndpointName));
}
