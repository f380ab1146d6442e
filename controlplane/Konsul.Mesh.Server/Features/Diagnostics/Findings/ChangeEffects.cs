using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Server.Features.ConfigEntries;
using Konsul.Mesh.Server.Features.History;
using Konsul.Mesh.Server.Features.Rehearsal;
using Konsul.Mesh.State;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.History;

namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>The ways in which a revision can make one source's calls to some services fail. Not thread-safe.</summary>
/// <param name="services">The one that the source calls, and those that its calls reach.</param>
/// <param name="isRefusedElsewhere">Whether calls were refused by a service other than the one that the source calls.</param>
internal sealed class ChangeEffects(
    StateView view, bool defaultAllow, string source, IReadOnlyList<string> services, bool isRefusedElsewhere)
{
    /// <summary>What a wrong target, timeout, protocol or certificate causes.</summary>
    private const FailureKinds Misdelivery = FailureKinds.Unrouted | FailureKinds.Error | FailureKinds.OfTheApp;

    private readonly MeshPolicy _current = new(view, defaultAllow);

    /// <summary>Those whose intentions decide. A peer's are unknown here.</summary>
    private List<string> Identities => field ??=
        [.. services.Where(service => !PeeredName.IsPeered(service)).SelectMany(s => SidecarPolicy.Identities(view, s)).Distinct()];

    private bool IsFromPeer => PeeredName.IsPeered(source);

    /// <summary>If intentions read the request, whatever changes the request or its protocol can have it denied.</summary>
    private FailureKinds DeniedByRequest =>
        If(Identities.Exists(identity => _current.For(identity).Decide(source).Permissions is not null), FailureKinds.Denied);

    /// <param name="hadCalls">Whether the source called before the revision.</param>
    public FailureKinds Of(Revision revision, bool hadCalls)
    {
        var (old, next) = (view.History.Beside(revision, -1)?.Entry, revision.Entry);
        return (next ?? old) switch
        {
            // Across namespaces, only an intention lets a proxy learn of the service.
            ServiceIntentions => If(Restricts(revision, old), FailureKinds.Denied | FailureKinds.Unrouted),
            JwtProvider => If(Verifies(revision.Name), FailureKinds.Denied),
            RateLimit => FailureKinds.RateLimited,

            // A peer's calls fail at its own proxies, or are cut off here.
            ExportedServices => If(IsFromPeer, FailureKinds.Unrouted | FailureKinds.Error | FailureKinds.AppError),

            // Of this mesh's routing, only the resolver's default subset applies to a peer.
            ServiceRouter or ServiceSplitter or AttachedRoute when IsFromPeer => FailureKinds.None,
            ServiceResolver when IsFromPeer => Misdelivery,
            ServiceResolver or ServiceSplitter => Misdelivery | If(Redirects(old, next, hadCalls), FailureKinds.Refused),
            ServiceRouter or AttachedRoute => Misdelivery | DeniedByRequest | If(Redirects(old, next, hadCalls), FailureKinds.Refused),
            ServiceDefaults or ProxyDefaults => Misdelivery | DeniedByRequest
                | If(HasExtensions(old) || HasExtensions(next), FailureKinds.Unauthorized)
                | If(next is ServiceDefaults { RateLimits: not null }, FailureKinds.RateLimited),
            IngressGateway => Misdelivery | DeniedByRequest | If(ProvidersOf(next).Any(), FailureKinds.Denied),
            MeshConfig => Misdelivery | DeniedByRequest,
            _ => Misdelivery,
        };
    }

    /// <summary>The state with another version of the revision's entry, or with none; null if that would be invalid now.</summary>
    public static StateView? ViewWith(StateView view, Revision revision, ConfigEntry? version)
    {
        ChangeSet change = version is null
            ? new([], [new DeleteConfigEntry { Kind = revision.Kind, Name = revision.Name }])
            : new([ConfigEndpoints.CommandOf(version, default)], []);
        return StateStore.Preview(view, change).View;
    }

    private static FailureKinds If(bool condition, FailureKinds kinds) => condition ? kinds : FailureKinds.None;

    private static bool HasExtensions(ConfigEntry? entry) =>
        entry is ServiceDefaults { EnvoyExtensions.IsEmpty: false } or ProxyDefaults { EnvoyExtensions.IsEmpty: false };

    private static IEnumerable<string> ProvidersOf(ConfigEntry? entry) => (entry as IngressGateway)?.TokenProviders() ?? [];

    /// <summary>Whether a routing entry may have moved calls to a service that refuses them.</summary>
    private bool Redirects(ConfigEntry? old, ConfigEntry? next, bool hadCalls)
    {
        var (was, will) = (AffectedCalls.Links(old).ToHashSet(), AffectedCalls.Links(next).ToHashSet());

        // Weights and matches move calls among the same services, which is no reason for first calls to be refused.
        if (was.SetEquals(will))
            return hadCalls && will.Count > 0;

        // The calls of a service that is no longer linked go elsewhere. A new link moves calls only to its own service.
        return !was.IsSubsetOf(will) || isRefusedElsewhere;
    }

    /// <summary>Whether the destination or, if that is a gateway, the source requires a provider's JWTs.</summary>
    private bool Verifies(string provider) =>
        ProvidersOf(view.Config.Find(IngressGateway.KindWord, source)).Contains(provider)
        || (DeniedByRequest != FailureKinds.None && Identities.Exists(id => _current.For(id).TokenProviders.Any(p => p.Name == provider)));

    /// <summary>Whether intentions deny a call of the source that they allowed before. True if that cannot be told any more.</summary>
    private bool Restricts(Revision revision, ConfigEntry? old)
    {
        var isTrimmed = revision is { Number: > 1, IsLateCreation: false } && view.History.Beside(revision, -1) is null;
        if (isTrimmed || PolicyWith(old) is not { } before || PolicyWith(revision.Entry) is not { } after)
            return true;
        return Identities.Exists(identity => new[] { null, PartialRequest.Any }.Any(request =>
            CallPrediction.Of(before.For(identity).Decide(source), request)
                .MayAllowMoreThan(CallPrediction.Of(after.For(identity).Decide(source), request))));

        MeshPolicy? PolicyWith(ConfigEntry? version) => ViewWith(view, revision, version) is { } state ? new(state, defaultAllow) : null;
    }
}
