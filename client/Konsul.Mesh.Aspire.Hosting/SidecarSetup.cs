using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;

namespace Konsul.Mesh.Aspire.Hosting;

/// <summary>Runs <c>konsul-proxy sidecar</c> beside an executable.</summary>
internal static class SidecarSetup
{
    private const string AnyFreePort = $"{LocalPorts.Host}:0";

    public static IResourceBuilder<ExecutableResource> AddResource(IResource app, IResourceBuilder<KonsulResource> konsul)
    {
        var builder = konsul.ApplicationBuilder;
        return builder.AddExecutable($"{app.Name}-sidecar", PackagedPrograms.Dotnet, builder.AppHostDirectory)
            .Running("konsul-proxy")
            .WithIconName("ShieldKeyhole")
            .WithParentRelationship(app)
            .WaitFor(konsul);
    }

    public static void Configure(MeshMember member, CallGraph graph, KonsulResource konsul, ResourceChecks checks)
    {
        var sidecar = member.Sidecar!;
        var inbound = LocalPorts.Add(sidecar.Resource, "mtls");
        var probes = LocalPorts.Add(sidecar.Resource, "probes");
        var appEndpoint = member.MeshEndpoints.SingleOrDefault();

        // The sidecar requires an app port to check. An app without an endpoint has no callers, so the sidecar's probe port stands in.
        var appPort = appEndpoint is null ? probes.Property(EndpointProperty.Port) : AppPort(member.Resource, appEndpoint);
        sidecar.WithArgs(
            "sidecar",
            "--service", member.Service,
            "--service-port", appPort,
            "--protocol", ProtocolOf(member),
            "--server", konsul.GrpcAddress,
            "--inbound-addr", LocalPorts.ListenAddress(inbound),
            "--health-addr", LocalPorts.ListenAddress(probes),
            "--admin-addr", AnyFreePort,
            "--agent-addr", AnyFreePort,
            "--outbound-addr", AnyFreePort);

        // An app's reference to itself is usually how it learns its own address, so that one stays as it is.
        var upstreams = new Upstreams(sidecar.Resource, graph.DestinationsOf(member).Where(destination => destination != member));
        if (upstreams.Option is { } option)
        {
            sidecar.WithArgs("--upstream", option);
        }

        new AddressRewriter(member, graph, upstreams).Install();
        checks.Add(sidecar.Resource, new HttpCheck(probes, "/ready"));
        if (appEndpoint is not null)
        {
            checks.Add(member.Resource, IsPassingInCatalog(member, konsul));
        }
    }

    /// <summary>The port of the app itself. Through Aspire's proxy, the sidecar would take a stopped app for a healthy one.</summary>
    private static EndpointReferenceExpression AppPort(IResourceWithEndpoints app, EndpointAnnotation endpoint)
    {
        var reference = new EndpointReference(app, endpoint);
        if (endpoint is { IsExternal: true, TargetPort: not null })
        {
            return reference.Property(EndpointProperty.TargetPort);
        }

        LocalPorts.RemoveProxy(endpoint);
        return reference.Property(EndpointProperty.Port);
    }

    private static string ProtocolOf(MeshMember member)
    {
        if (!member.SpeaksHttp)
        {
            return "tcp";
        }

        return member.MeshEndpoints[0].Transport == "http2" ? "http2" : "http";
    }

    /// <summary>With this check, <c>WaitFor</c> ends only when the app can be called through the mesh.</summary>
    private static HttpCheck IsPassingInCatalog(MeshMember member, KonsulResource konsul) =>
        new(konsul.Http, $"/v1/health/connect/{member.Service}?passing")
        {
            Judge = (response, instances) => response.IsSuccessStatusCode && instances != "[]"
                ? null
                : $"The mesh has no healthy instance of {member.Service}. Its sidecar must run, and the app must listen on 127.0.0.1.",
        };
}
