using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Outbound.Egress;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Proxy.Core.Routing;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Loops;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Outbound;

/// <summary>Requests to a service: route, apply CORS, check the path, inject faults, edit, then send with retries.</summary>
/// <remarks>Gateways end with these stages.</remarks>
/// <param name="byHost">The cluster of a normalized host.</param>
internal sealed class OutboundPipeline(
    ForwardingServices services, Func<string, RoutedCluster?> byHost, RetryingSender sender, RequestMirror mirrors,
    DestinationHosts hosts, PlaintextClusters plaintext)
    : RequestPipeline(services)
{
    public static readonly LocalReply AmbiguousPath =
        new(StatusCodes.Status400BadRequest, ResponseFlag.DPE, "the app could read the path as one that the routes exclude");

    /// <summary>Its headers come from the CORS step's edit of the response.</summary>
    private static readonly LocalReply PreflightReply = LocalReply.FromRoute(StatusCodes.Status204NoContent, headers: [], body: null);

    private readonly RoutePolicy _defaultPolicy =
        new() { RequestTimeout = services.Options.RequestTimeout, Retry = services.Options.Retry };

    /// <summary>By the original destination, the listener or the Host header.</summary>
    public override RequestDestination Resolve(ProxyRequest request)
    {
        var listener = request.Connection.Listener.Model;
        return new(request.Connection.IsEgress ? EgressRequests.FindDestination(request)
            : request.Connection.Destination is { } address
            ? listener.Capture?.Find(address)
            : listener.Cluster ?? byHost(HostOf(request)));
    }

    /// <param name="host">Normalized.</param>
    public RoutedCluster? Find(string host) => byHost(host);

    /// <summary>Whether the destination may be a service that is not loaded yet.</summary>
    public static bool MayNeedLoading(ProxyRequest request) =>
        request.Destination.Cluster is null && request.Connection.Listener.Model.Capture?.Loader is not null;

    public static ValueTask<bool> LoadAsync(ProxyRequest request) =>
        request.Connection.Listener.Model.Capture?.Loader is not { } loader ? default
        : request.Connection.Destination is { } destination ? loader.LoadAsync(destination.Address)
        : loader.LoadAsync(HostOf(request));

    /// <summary>The routes of a service that is not loaded may need the general path.</summary>
    public override FallbackReason? NeedsGeneralPath(ProxyRequest request)
    {
        if (MayNeedLoading(request))
        {
            return FallbackReason.Route;
        }

        var rule = request.Destination.Routes?.FindUnlessFast(request, areHeadersFinal: true);
        var isNeeded = rule is not null && (!rule.HasFastPlans || RequestMirror.NeedsGeneralPath(rule.Mirrors, request));
        return isNeeded ? FallbackReason.Route : null;
    }

    public override PooledTask<LocalReply?> RunAsync(ProxyRequest request) => RunAsync(request, filter: null);

    /// <param name="filter">Null sends the request as it is.</param>
    /// <param name="matched">The rule whose policy has admitted the request; none to match one now.</param>
    public PooledTask<LocalReply?> RunAsync(ProxyRequest request, SendFilter? filter, MatchedRoute matched = default)
    {
        if (request.Connection.InProcess is not null && request.Header(InProcessDialer.RepeatHeader).Count > 0)
        {
            request.IsRepeat = true;
            request.EditHeaders().Remove(InProcessDialer.RepeatHeader);
        }

        if (request.Header(HeaderRules.Probe).Count > 0)
        {
            request.EditHeaders().Remove(HeaderRules.Probe);
        }

        if (request.Connection.InProcess is { StandsInForTls: true })
        {
            request.EditResponse(HttpsLocations.EditFor(request.Header("Host").ToString()));
        }

        if (request.Destination.Cluster is not { } cluster)
        {
            request.Cluster = plaintext.Find(request);
            return request.Cluster is null ? new(Unroutable(request)) : sender.SendAsync(request, _defaultPolicy);
        }

        if (cluster.Model.Config.Destination is not null)
        {
            request.Cluster = EgressRequests.FindHost(request, cluster, hosts);
            return request.Cluster is null ? new(EgressRequests.Misdirected) : sender.SendAsync(request, _defaultPolicy);
        }

        if (matched.Rule is null && request.Destination.Routes is { } routes)
        {
            matched = routes.Admit(request, isFromOutside: request.Destination.Ingress is not null);
        }

        var rule = matched.Rule;
        if (ApplyCors(request, rule) is { } preflight)
        {
            return new(preflight);
        }

        var plan = rule is null ? new(cluster, _defaultPolicy) : Split(rule, request.Affinity);
        if (request.Connection.IsEgress && plan.Cluster == cluster)
        {
            EgressRequests.AddOriginalAddress(request);
        }

        request.Cluster = plan.Cluster;
        if (matched.IsRefused)
        {
            return new(AmbiguousPath);
        }

        return plan.Steps is null && filter is null
            ? sender.SendAsync(request, plan.Policy)
            : RunStepsAsync(request, plan, filter, matched.Path);
    }

    /// <summary>Adds the rule's CORS headers to the response, whether the upstream or this proxy sends it.</summary>
    /// <returns>The reply to a preflight request; null for any other request.</returns>
    public static LocalReply? ApplyCors(ProxyRequest request, RuleModel? rule)
    {
        if (rule?.Cors is not { } cors)
        {
            return null;
        }

        request.EditResponse(cors.EditFor(request));
        if (!CorsPreflight.Matches(request))
        {
            return null;
        }

        request.Cluster = request.Destination.Cluster;
        return PreflightReply;
    }

    /// <param name="path">For a plan that rewrites the path, the new one.</param>
    private async PooledTask<LocalReply?> RunStepsAsync(ProxyRequest request, RequestPlan plan, SendFilter? filter, string? path)
    {
        var steps = plan.Steps ?? RouteSteps.None;
        if (steps.ResponseHeaders is { } edits)
        {
            request.EditResponse(edits.For(request));
        }

        if (steps.Fault?.NextDelay() is { } delay)
        {
            await request.DelayAsync(delay);
            if (request.Aborted.IsCancellationRequested)
            {
                request.Fail(ResponseFlag.DC);
                return null;
            }
        }

        if (steps.Fault?.NextAbort() is { } status)
        {
            return new LocalReply(status, ResponseFlag.FI, "aborted by fault injection");
        }

        if (steps.Response is { } response)
        {
            var gatewayPort = request.Destination.Ingress?.Listener is { } listener ? request.ClientPort(listener.Port) : 0;
            return LocalReply.FromRoute(response.Status, response.HeadersFor(request, gatewayPort), response.Body);
        }

        if (steps.Rewrite is not null)
        {
            request.RewriteTarget(string.Concat(path, request.Target.Query));
        }

        steps.RequestHeaders?.Apply(request.EditHeaders(), request);
        if (steps.Mirrors is { } copies && RequestMirror.Copies(copies, request))
        {
            await MirrorAsync(request, plan, filter, copies);
            return null;
        }

        return await SendAsync(request, plan, filter);
    }

    private PooledTask<LocalReply?> SendAsync(ProxyRequest request, RequestPlan plan, SendFilter? filter) =>
        filter is null ? sender.SendAsync(request, plan.Policy) : FilterAsync(request, plan, filter);

    /// <summary>A method of its own, so that only a mirrored request allocates the closure.</summary>
    private Task MirrorAsync(ProxyRequest request, RequestPlan plan, SendFilter? filter, MirrorSet copies) =>
        mirrors.ForwardAndMirrorAsync(request, copies, () => SendAsync(request, plan, filter));

    private async PooledTask<LocalReply?> FilterAsync(ProxyRequest request, RequestPlan plan, SendFilter filter)
    {
        await filter(plan, () => sender.SendAsync(request, plan.Policy));
        return null;
    }

    /// <summary>The app in this process reaches the host that it dialed, even if it overrides the Host header.</summary>
    private static string HostOf(ProxyRequest request) => request.Connection.InProcess?.Host ?? HostName.Of(request.Header("Host"));

    private static RequestPlan Split(RuleModel rule, ConnectionAffinity? affinity) =>
        (affinity is null ? null : rule.Find(affinity.IsPinnedTo)) ?? rule.Next();

    /// <summary>If a dialed address or name has left the mesh, closing the connection lets the client's next one be routed anew.</summary>
    public static LocalReply Unroutable(ProxyRequest request) => request.Connection is { Destination: null, InProcess: null }
        ? LocalReply.NoRoute
        : request.Connection.IsEgress ? EgressRequests.Misdirected with { ClosesConnection = true }
        : LocalReply.Unavailable(ResponseFlag.UH, "no healthy upstream") with { ClosesConnection = true };
}
