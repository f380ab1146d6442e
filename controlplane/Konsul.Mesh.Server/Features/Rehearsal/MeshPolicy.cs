using Google.Protobuf;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.State;

namespace Konsul.Mesh.Server.Features.Rehearsal;

/// <summary>The policies that proxies would enforce in one state, compiled on first use. Not thread-safe.</summary>
internal sealed class MeshPolicy(StateView view, bool defaultAllow)
{
    private readonly Dictionary<string, ByteString> _resources = [];
    private readonly Dictionary<string, IntentionPolicy> _policies = [];
    private readonly Dictionary<string, IReadOnlyList<DestinationRoute>> _destinations = [];

    public StateView View => view;

    public bool DefaultAllow => defaultAllow;

    public ByteString Resource(string destination) => _resources.TryGetValue(destination, out var known)
        ? known
        : _resources[destination] = SidecarPolicy.Resource(view, destination, defaultAllow);

    public IntentionPolicy For(string destination) => _policies.TryGetValue(destination, out var known)
        ? known
        : _policies[destination] = SidecarPolicy.Compile(destination, Resource(destination));

    /// <summary>Whether any request of the source can pass.</summary>
    public bool MayAllow(string source, string destination) =>
        CallPrediction.Of(For(destination).Decide(source), PartialRequest.Any).Verdict != false;

    public bool DeniesPassthrough(string source) => EgressPolicy.DeniesPassthrough(view.Config, source);

    /// <summary>The routes of the source's transparent proxies, with cluster names that lack the datacenter.</summary>
    public IReadOnlyList<DestinationRoute> DestinationsOf(string source) =>
        _destinations.TryGetValue(source, out var known) ? known : _destinations[source] = EgressPolicy.Routes(view, source, "", For);
}
