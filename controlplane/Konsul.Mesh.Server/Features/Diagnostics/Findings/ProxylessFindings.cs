using Konsul.Mesh.Discovery.Diagnosis;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>Where a call differs because one of its ends is a gRPC app without a proxy.</summary>
internal sealed class ProxylessFindings(MeshFacts facts)
{
    public const string Fix = "Run the app with a sidecar, or remove the setting.";

    /// <summary>Whether a service has instances that apply its intentions themselves.</summary>
    public bool Serves(string service) => facts.View.Catalog.ConnectEndpoints(service).Any(i => i.IsProxyless());

    public IEnumerable<Finding> Route(string source, UpstreamPath path, RouteRule rule)
    {
        if (ProxylessRoutes.Blocker(rule) is { } setting)
            yield return Finding.Error($"{source} is proxyless and cannot apply the route's {setting}, so the call fails.", Fix);
        if (facts.Resolver.IgnoredWithoutProxy(source, path) is [_, ..] ignored)
            yield return Finding.Warning($"{source} is proxyless, so these do not apply: {string.Join(", ", ignored)}.", Fix);
    }

    /// <summary>The decision of a destination's proxyless instances, where it differs from a sidecar's.</summary>
    public IEnumerable<Finding> Access(string source, string identity, IntentionDecision decision, SimulatedRequest? request)
    {
        if (PeeredName.IsPeered(source) && facts.View.Catalog.ConnectEndpoints(identity).All(i => i.IsProxyless()))
            yield return Finding.Error("A proxyless server accepts no calls from peers.", "Run the app with a sidecar.");
        if (!facts.Sees.IntentionsOf(identity) || string.Join(", ", ProxylessAccess.Untestable(decision)) is not { Length: > 0 } conditions)
            yield break;
        var isDenied = ProxylessAccess.Restrict(decision).Permissions is not { } rest || request?.Authorize(rest).IsAllowed != true;
        yield return new Finding(
            isDenied ? Outcome.Error : Outcome.Warning,
            $"The proxyless instances of {identity} cannot evaluate {conditions}, and deny {(isDenied ? "the call" : "other calls")}.",
            Fix);
    }

    /// <summary>The rate limits because of which proxyless instances deny the call.</summary>
    public IEnumerable<Finding> Limits(string identity, IEnumerable<SimulatedRequest?> requests) =>
        from limit in facts.Resolver.RateLimits(identity).Shared
        where facts.Sees.Service(identity) && ProxylessAccess.DeniedBy(limit) is { } denied
            && requests.Any(r => r?.Authorize(RequestPermissions.Of(new() { Action = "allow", Http = denied })).IsAllowed != false)
        select Finding.Error($"The rate limit {limit.Name} fails closed, so the proxyless instances of {identity} deny the call.", Fix);
}
