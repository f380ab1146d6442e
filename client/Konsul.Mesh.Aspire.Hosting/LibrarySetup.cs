using System.Text.Json.Nodes;
using Aspire.Hosting.ApplicationModel;

namespace Konsul.Mesh.Aspire.Hosting;

/// <summary>Configures Konsul.Mesh.AspNetCore in a project, through environment variables. Each replica gets ports of its own.</summary>
internal static class LibrarySetup
{
    private const string Prefix = "Konsul__Mesh__";
    private const int ProbeTimeoutSeconds = 10;

    /// <summary>The HTTPS port with which ASP.NET Core's middleware redirects nothing.</summary>
    private const string NoHttpsRedirection = "-1";

    public static void Configure(MeshMember member, CallGraph graph, KonsulResource konsul, ResourceChecks checks)
    {
        var project = member.Resource;
        var inbound = LocalPorts.Add(project, "konsul-mtls");
        var probes = LocalPorts.Add(project, "konsul-probes");
        var settings = new Dictionary<string, object>
        {
            ["Service"] = member.Service,
            ["ServiceId"] = ReferenceExpression.Create($"{member.Service}-{inbound.Property(EndpointProperty.TargetPort)}"),
            ["Server"] = konsul.GrpcAddress,
            ["InboundAddr"] = LocalPorts.ListenAddress(inbound),
            ["HealthAddr"] = LocalPorts.ListenAddress(probes),
        };

        // HTTP clients reach a service by its name. Other clients need a port.
        var upstreams = new Upstreams(project, graph.DestinationsOf(member).Where(destination => !destination.SpeaksHttp));
        if (upstreams.Option is { } option)
        {
            settings["Upstream"] = option;
        }

        var closed = member.MeshEndpoints.Where(endpoint => !endpoint.IsExternal).ToList();
        closed.ForEach(endpoint => Close(project, endpoint));
        if (RedirectChecks(project, closed, probes, checks) is { Count: > 0 } appProbes)
        {
            settings["AppProbes"] = appProbes.ToJsonString();
        }

        checks.Add(project, IsReady(probes, konsul));
        new AddressRewriter(member, graph, upstreams).Install();
        project.Annotations.Add(new EnvironmentCallbackAnnotation(variables =>
        {
            foreach (var (name, value) in settings)
            {
                variables[Prefix + name] = value;
            }

            foreach (var endpoint in member.MeshEndpoints.Where(endpoint => endpoint.IsExternal))
            {
                OpenExternalEndpoint(variables, new EndpointReference(project, endpoint), endpoint.TargetHost);
            }

            // The app sees the mesh's calls and probes as plain HTTP, so UseHttpsRedirection would send them out of the mesh.
            if (closed.Count > 0 || graph.CallersOf(member).Any())
            {
                variables["ASPNETCORE_HTTPS_PORT"] = NoHttpsRedirection;
            }
        }));
    }

    /// <summary>The library ignores the URLs and ports that Aspire sets, and opens only Kestrel's named endpoints.</summary>
    public static void OpenExternalEndpoint(Dictionary<string, object> variables, EndpointReference endpoint, string host)
    {
        var url = ReferenceExpression.Create($"{endpoint.Scheme}://{host}:{endpoint.Property(EndpointProperty.TargetPort)}");
        variables.TryAdd($"Kestrel__Endpoints__{endpoint.EndpointName}__Url", url);
    }

    private static HttpCheck IsReady(EndpointReference probes, KonsulResource konsul) => new(probes, "/ready")
    {
        Advice = "Does the project call AddKonsulMesh()?",
        Judge = (response, reason) =>
        {
            if (!response.IsSuccessStatusCode)
            {
                return reason;
            }

            return konsul.HasIntentions ? null : $"The intentions are not written yet. See the log of '{konsul.Name}'.";
        },
    };

    /// <summary>The app does not listen there. Without Aspire's proxy, a client is refused at once.</summary>
    private static void Close(IResource project, EndpointAnnotation endpoint)
    {
        LocalPorts.HideFromDashboard(project, endpoint);
        if (project.GetReplicaCount() == 1)
        {
            LocalPorts.RemoveProxy(endpoint);
        }
    }

    /// <summary>Sends the HTTP checks of closed endpoints to the probe port, from where the library calls the app in memory.</summary>
    /// <returns>The library's setting <c>AppProbes</c>.</returns>
    private static JsonObject RedirectChecks(
        IResource project, List<EndpointAnnotation> closed, EndpointReference probes, ResourceChecks checks)
    {
        var appProbes = new JsonObject();
        foreach (var (registration, path, status) in closed.SelectMany(endpoint => checks.HttpChecksOf(project, endpoint)))
        {
            var name = $"aspire-{appProbes.Count}";
            var request = new JsonObject { ["path"] = path, ["port"] = 80 };
            appProbes[name] = new JsonObject { ["httpGet"] = request, ["timeoutSeconds"] = ProbeTimeoutSeconds };

            var check = new HttpCheck(probes, $"/app-health/{name}") { Judge = (_, result) => JudgeProbe(result, path, status) };
            registration.Factory = _ => check;
        }

        return appProbes;
    }

    /// <summary>A probe says "ok" for every status from 200 to 399, and names any other.</summary>
    private static string? JudgeProbe(string result, string path, int expectedStatus)
    {
        var expected = expectedStatus < 400 ? "ok" : $"HTTP status {expectedStatus}";
        return result == expected ? null : $"GET {path} should return {expectedStatus}, but the result was: {result}";
    }
}
