using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Http.Blocking;
using Konsul.Mesh.Api.InFlight;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Api.Scheduling;
using Konsul.Mesh.Hosting;
using Konsul.Mesh.Model;
using Konsul.Mesh.Proxy.NodeAgent.Cache;
using Konsul.Mesh.Proxy.NodeAgent.Servers;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Telemetry.Metrics;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.NodeAgent.Local;

/// <summary>Runs the servers' endpoints in the agent, each request with its own token and against a store of this process.</summary>
internal sealed class LocalApi(ProgramContext context, string node, TokenCache tokens, AgentTokens own) : IDisposable
{
    /// <summary>The endpoints count into the log's metrics, which an agent must not export.</summary>
    private readonly MetricRegistry _unexported = new(context.Time);

    private readonly HttpApiMetrics _metrics = new(context.Metrics);
    private readonly SharedDeadlines _deadlines = new(context.Time);
    private readonly MemoryBudgets _budgets = new(InFlightLimits.OfProcess, context.Time);
    private readonly ILogger<ApiMiddleware> _log = context.Logging.Factory.CreateLogger<ApiMiddleware>();

    private LogMetrics LogMetrics => field ??= new MeshMetrics(_unexported).Log;

    public ReplicatedState StateOf(StateStore store, Func<Command, Task<ApplyResult>> apply) =>
        new CommandLog(store, node, apply).ToState(LogMetrics, context.Time);

    /// <param name="state">The state that the endpoints read and write.</param>
    /// <param name="endpoints">Creates the endpoints for each request.</param>
    public RequestDelegate Handler(ReplicatedState state, Func<LocalScope, IEndpoints[]> endpoints) => async http =>
    {
        // BlockingQueries keeps a registration on its token, so each request gets its own.
        using var closing = CancellationTokenSource.CreateLinkedTokenSource(context.Drain.Draining);
        var request = ClientRequest.Of(http);
        IAclResolver acl;
        try
        {
            acl = await tokens.ResolveAsync(request.Token, http.RequestAborted);
        }
        catch (ApiException e)
        {
            await BufferedResponse.Error(e).WriteToAsync(http.Response);
            return;
        }

        // As in Consul, an agent's own routes ignore the datacenter parameter.
        var settings = new ApiSettings(tokens.Cluster!.Datacenter) { Tokens = own };
        var queries = new BlockingQueries(state, _metrics, _deadlines, SystemRandom.Instance, closing.Token);
        var routes = RoutesFor(request.Path, endpoints(new LocalScope(state, queries, settings, acl)));
        var router = new ApiRouter(routes.Select(route => route with { LocalOnly = true }));
        var api = new ApiMiddleware(router, settings, acl, _metrics, Task.CompletedTask, context.Time, _log) { Budgets = _budgets };
        await api.InvokeAsync(http);
    };

    public void Dispose() => _unexported.Dispose();

    /// <summary>Stops at a route for exactly this path, which no other can outrank. Building them all costs a request 20 KB.</summary>
    private static List<ApiRoute> RoutesFor(string path, IEndpoints[] endpoints)
    {
        List<ApiRoute> routes = [];
        foreach (var group in endpoints)
        {
            routes.AddRange(group.Routes);
            if (routes.Find(route => route.Pattern == path) is { } exact)
                return [exact];
        }

        return routes;
    }
}

internal sealed record LocalScope(ReplicatedState State, BlockingQueries Queries, ApiSettings Settings, IAclResolver Acl);
