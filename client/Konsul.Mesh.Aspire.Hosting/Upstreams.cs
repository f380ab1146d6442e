using Aspire.Hosting.ApplicationModel;

namespace Konsul.Mesh.Aspire.Hosting;

/// <summary>The local ports on which a sidecar or the library offers other members to its app.</summary>
internal sealed class Upstreams
{
    private readonly Dictionary<MeshMember, EndpointReferenceExpression> _ports = [];

    /// <param name="listener">The sidecar, or the project that uses the library.</param>
    /// <param name="destinations">Each gets a port.</param>
    public Upstreams(IResourceWithEndpoints listener, IEnumerable<MeshMember> destinations)
    {
        // Each replica of a project calls its own port. A sidecar has one port, which its app can learn only as the endpoint's public one.
        var property = listener is IDotnetProgramResource ? EndpointProperty.TargetPort : EndpointProperty.Port;
        var option = new ReferenceExpressionBuilder();
        foreach (var destination in destinations)
        {
            var port = LocalPorts.Add(listener, $"konsul-upstream-{_ports.Count}").Property(property);
            var separator = _ports.Count == 0 ? "" : ",";
            option.Append($"{separator}{destination.Service}:{port}");
            _ports[destination] = port;
        }

        Option = _ports.Count == 0 ? null : option.Build();
    }

    /// <summary>The value of <c>--upstream</c>; null if there are no ports.</summary>
    public ReferenceExpression? Option { get; }

    public EndpointReferenceExpression? PortOf(MeshMember destination) => _ports.GetValueOrDefault(destination);
}
