using Konsul.Mesh.Settings.Tests.Harness;
using Konsul.Mesh.Settings.Tests.Vocabulary;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Settings.Tests.ExternalAuthorization;

/// <summary>The base of tests in which web calls api, and a check is on web if that is a gateway, or else on api.</summary>
public abstract class CheckedMesh(Apps apps) : IClassFixture<Apps>, IAsyncLifetime
{
    private protected const string Users = "AllowedUpstreamHeaders: [{Exact: X-User}]";

    private protected FakeAuthorizer Authorizer { get; } = new();

    private protected TestMesh Mesh { get; private set; } = null!;

    public async ValueTask InitializeAsync() => await Authorizer.StartAsync();

    public async ValueTask DisposeAsync()
    {
        await Mesh.DisposeAsync();
        await Authorizer.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    /// <summary>The Config of a check that may set x-user. The mesh has the authorizer as the services by-grpc and by-http.</summary>
    private protected string Config(bool isGrpc, bool isService = false, string timeout = "30s")
    {
        var target = $"Target: {{Timeout: {timeout}, "
            + (isService ? $"Service.Name: by-{(isGrpc ? "grpc" : "http")}}}" : $"URI: '127.0.0.1:{Authorizer.Port(isGrpc)}'}}");
        return isGrpc
            ? $"GrpcService: {{{target}, {Users}}}"
            : $"HttpService: {{{target}, AuthorizationResponse: {{{Users}, AllowedClientHeadersOnSuccess: [{{Suffix: checked}}]}}}}";
    }

    private protected static string On(string owner, string config) =>
        $"{(owner == "global" ? "proxy" : "service")}-defaults {owner} "
        + $"EnvoyExtensions: [{{Name: builtin/ext-authz, Arguments.Config: {{{config}}}}}]";

    /// <summary>A call whose Authorization header has the name, by which the authorizer decides what to do.</summary>
    private protected static Request CallAs(string user, string target = "/") => Request.Call(target).WithHeader("authorization", user);

    private protected static Cell CellOf(string owner) => Cell.Http1 | (owner == "web" ? Cell.Ingress : Cell.Sidecar);

    /// <param name="echoes">Whether api is the authorizer's echoing app, and not one of <see cref="Apps"/>.</param>
    private protected async Task StartAsync(Cell cell, string entries, bool echoes = false)
    {
        const string Protocols = "service-defaults by-http Protocol: http; service-defaults by-grpc Protocol: grpc;";
        Mesh = new TestMesh(apps, new Row(Protocols + entries).WithInstances(echoes ? [] : [Instance.FirstApi]), cell);
        Mesh.Write(Mesh.Entries());
        Mesh.RegisterAll();
        foreach (var name in ((string[])["by-http", "by-grpc"]).Where(entries.Contains))
            Mesh.Add(name, name, Authorizer.Port(name == "by-grpc"));
        if (echoes)
        {
            Mesh.Add(Instance.FirstApi.Id, "api", Authorizer.AppPort);
            await Mesh.StartCallerAsync(new() { InstanceId = "web", EventLoops = 1, ResponseCacheBytes = 1 << 20 });
        }

        await Mesh.PushAsync();
    }

    private protected Task WriteAsync(string entries)
    {
        Mesh.Write(new EntryText(entries, Mesh.Expand));
        return Mesh.PushAsync();
    }

    private protected async Task AssertAsync(params Step[] steps)
    {
        using var caller = new Caller(apps, Mesh, isControl: false);
        await caller.AssertAsync(steps);
    }

    private protected async Task EventuallyAsync(Step step)
    {
        using var caller = new Caller(apps, Mesh, isControl: false);
        await Eventually.HoldsAsync(step.Description, () => step.RunAsync(caller));
    }

    private protected HttpClient Client(bool isHttp2) => new(
        new SocketsHttpHandler { UseProxy = false, EnableMultipleHttp2Connections = true })
    {
        BaseAddress = new($"http://127.0.0.1:{Mesh.Port("port")}"),
        DefaultRequestHeaders = { Host = "api.ingress.test", Authorization = new("alice") },
        DefaultRequestVersion = isHttp2 ? new(2, 0) : new(1, 1),
        DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
    };
}
