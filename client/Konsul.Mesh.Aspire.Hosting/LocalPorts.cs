using System.Net.Sockets;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;

namespace Konsul.Mesh.Aspire.Hosting;

/// <summary>
/// Has Aspire allot the loopback ports that the mesh needs. Aspire normally puts a proxy of its own in front of an endpoint, which accepts
/// connections even while nothing listens behind it. These ports have that proxy only where Aspire requires it, which is with replicas.
/// </summary>
internal static class LocalPorts
{
    public const string Host = "127.0.0.1";

    /// <summary>Adds an endpoint that references and the dashboard leave out.</summary>
    public static EndpointReference Add(IResourceWithEndpoints resource, string name)
    {
        // With an HTTP scheme, Aspire would tell a project's Kestrel to listen there.
        var endpoint = new EndpointAnnotation(ProtocolType.Tcp, name: name, isProxied: resource.GetReplicaCount() > 1)
        {
            TargetHost = Host,
            ExcludeReferenceEndpoint = true,
        };
        resource.Annotations.Add(endpoint);
        HideFromDashboard(resource, endpoint);
        return new EndpointReference(resource, endpoint);
    }

    /// <summary>Where each replica listens. Only the endpoint's own resource can use it.</summary>
    public static ReferenceExpression ListenAddress(EndpointReference endpoint) =>
        ReferenceExpression.Create($"{Host}:{endpoint.Property(EndpointProperty.TargetPort)}");

    /// <summary>Where other processes connect.</summary>
    public static ReferenceExpression ClientAddress(EndpointReference endpoint) =>
        ReferenceExpression.Create($"{Host}:{endpoint.Property(EndpointProperty.Port)}");

    /// <summary>Leaves the endpoint with one port, the one on which the app would listen.</summary>
    public static void RemoveProxy(EndpointAnnotation endpoint)
    {
        var port = endpoint.TargetPort ?? endpoint.Port;
        endpoint.IsProxied = false;
        if (port is not null)
        {
            endpoint.Port = port;
            endpoint.TargetPort = port;
        }
    }

    public static void HideFromDashboard(IResource resource, EndpointAnnotation endpoint) =>
        resource.Annotations.Add(new ResourceUrlsCallbackAnnotation(context =>
        {
            context.Urls.RemoveAll(url => url.Endpoint is { } shown && shown.Resource == resource && shown.EndpointName == endpoint.Name);
        }));
}
