using Google.Protobuf;
using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.State;
using Konsul.Mesh.Wire.Mapping;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>Intentions as a proxy enforces them: translated, encoded and compiled by the code that serves and reads discovery.</summary>
public static class SidecarPolicy
{
    /// <param name="service">A valid qualified name.</param>
    /// <param name="defaultAllow">The default intention policy.</param>
    public static IntentionPolicy Of(StateView view, string service, bool defaultAllow) =>
        Compile(service, Resource(view, service, defaultAllow));

    /// <summary>The decision for a whole connection. Permissions and a JWT requirement deny it, because only requests meet them.</summary>
    /// <param name="destination">Any name or wildcard.</param>
    public static IntentionDecision DecideConnection(StateView view, string source, string destination, bool defaultAllow)
    {
        var enforced = IntentionsTranslator.Enforced(view, destination, defaultAllow);
        var otherwise = enforced.DefaultAllow ? IntentionAction.Allow : IntentionAction.Deny;
        return IntentionPolicy.Compile(destination, enforced.Intentions, otherwise).Decide(source);
    }

    /// <summary>The resource that the service's proxies receive. Equal resources are equal policies.</summary>
    public static ByteString Resource(StateView view, string service, bool defaultAllow) =>
        IntentionsTranslator.Translate(view, service, defaultAllow).ToByteString();

    /// <summary>A proxy that has accepted no resource denies everything.</summary>
    public static IntentionPolicy Compile(string service, ByteString resource) =>
        IntentionsMapping.TryRead(service, resource, out var read) is null ? read!.Policy : IntentionPolicy.DenyAll;

    /// <summary>The destinations whose intentions apply to calls to a service. In pods they can differ from its name.</summary>
    public static IReadOnlyList<string> Identities(StateView view, string service) =>
        view.Catalog.ConnectInstances(service).Select(i => PodRecords.IdentityOf(view.Catalog, i, service)).Distinct().ToList()
            is { Count: > 0 } identities ? identities : [service];
}
