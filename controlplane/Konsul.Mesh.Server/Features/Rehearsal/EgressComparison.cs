using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigFiles;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.State.Queries;

namespace Konsul.Mesh.Server.Features.Rehearsal;

/// <summary>Judges the calls that leave the mesh, before and after a change to Destinations, their links or default deny.</summary>
/// <param name="seesIntentions">Whether the token may read a Destination's intentions.</param>
internal sealed class EgressComparison(MeshPolicy before, MeshPolicy after, Observation observed, Func<string, bool> seesIntentions)
{
    /// <param name="byIntentions">From <see cref="PolicyComparison"/>. No call is listed twice.</param>
    /// <returns>Possible denials first.</returns>
    public List<CallChange> AddTo(List<CallChange> byIntentions)
    {
        var rerouted = observed.Calls.Values.SelectMany(calls => calls).Select(JudgeDestination).OfType<CallChange>().ToList();
        var edges = rerouted.Select(c => (c.Call.Source, c.Call.Destination)).ToHashSet();
        var own = observed.Passthrough.Select(JudgePassthrough).OfType<CallChange>().Concat(rerouted)
            .OrderBy(c => c.Call.Destination, StringComparer.Ordinal).ThenBy(c => c.Call.Source, StringComparer.Ordinal);
        return [.. byIntentions.Where(c => !edges.Contains((c.Call.Source, c.Call.Destination))).Concat(own).OrderBy(c => !c.MayDeny)];
    }

    public bool Affects(string source) =>
        before.DeniesPassthrough(source) != after.DeniesPassthrough(source)
        || !before.DestinationsOf(source).SequenceEqual(after.DestinationsOf(source));

    /// <summary>Whether any observed passthrough traffic would go to this Destination.</summary>
    public bool Reaches(string service) => observed.Passthrough.Exists(call => RouteOf(after, call)?.Service == service);

    /// <summary>Whether an entry changes nothing but what this class judges.</summary>
    public bool Predicts(ConfigEntry entry) => (entry, before.View.Config.Find(entry.Kind, entry.Name)) switch
    {
        (MeshConfig next, var old) => EntryContent.Of(next with { TransparentProxy = null }).AsSpan().SequenceEqual(
            EntryContent.Of((old as MeshConfig ?? new() { Name = next.Name }) with { TransparentProxy = null, Meta = next.Meta })),
        (TerminatingGateway next, var old) when ((old as TerminatingGateway)?.Services ?? []) is var links =>
            next.Services.Except(links).Concat(links.Except(next.Services)).All(link => link.CaFile.Length == 0
                && (Destinations.Contains(before.View, link.Name) || Destinations.Contains(after.View, link.Name))),
        _ => false,
    };

    public static DestinationRoute? RouteOf(MeshPolicy policy, ObservedCall call) =>
        ExternalHost.Parse(call.Destination) is var (host, port)
            ? DestinationRoute.Find(policy.DestinationsOf(call.Source), host, port)
            : null;

    private CallChange? JudgePassthrough(ObservedCall call)
    {
        var (was, will) = (Verdict(before, call), Verdict(after, call));
        return was.Allowed == will.Allowed && (was.Allowed is not null || !Affects(call.Source)) ? null
            : new CallChange(call, was.Allowed, will.Allowed, (was.Allowed ?? call.Allowed > 0) && will.Allowed != true, will.Reason);
    }

    /// <summary>Gateways do not report which of a Destination's hosts was called.</summary>
    private CallChange? JudgeDestination(ObservedCall call)
    {
        if (call.Allowed == 0 || !Destinations.Contains(before.View, call.Destination)
            || before.DestinationsOf(call.Source).FirstOrDefault(r => r.Service == call.Destination) is not { Destination: var old })
        {
            return null;
        }

        var routes = after.DestinationsOf(call.Source).Where(r => r.Destination.Port == old.Port).ToList();
        var next = routes.Find(r => r.Service == call.Destination)?.Destination;
        if (next is null || old.Addresses.Any(a => !next.Addresses.Contains(a) && !next.Contains(ExternalHost.Normalize(a))))
        {
            var isDenied = routes.Count == 0 && after.DeniesPassthrough(call.Source);
            return new CallChange(call, true, isDenied ? false : null, MayDeny: true, "the Destination loses addresses or its gateway");
        }

        // A pattern overlaps another if one of its hosts does.
        var takesHosts = routes.Except(before.DestinationsOf(call.Source)).Any(r => r.Service != call.Destination
            && Allows(after, r, call) != true
            && r.Destination.Addresses.Any(a => old.Contains(ExternalHost.Normalize(a.Replace('*', 'x').Split('/')[0]))));
        return takesHosts ? new CallChange(call, true, null, MayDeny: true, "another Destination takes over some of its addresses") : null;
    }

    private (bool? Allowed, string Reason) Verdict(MeshPolicy policy, ObservedCall call)
    {
        if (RouteOf(policy, call) is { } route)
        {
            return !seesIntentions(route.Service) ? (null, "a Destination whose intentions this token may not read")
                : route.Destination.Port == 443 && ConfigEntrySets.IsHttpLike(policy.View.Config.ProtocolOf(route.Service))
                    ? (null, $"the Destination {route.Service} has an HTTP protocol, which refuses TLS")
                : (Allows(policy, route, call), $"intentions of the Destination {route.Service}");
        }

        // A proxy knows both the name and the address, but reports one. It has already tried the current Destinations.
        var passes = !policy.DeniesPassthrough(call.Source);
        var possible = policy.DestinationsOf(call.Source).Where(r => ExternalHost.Parse(call.Destination) is not var (host, port)
            || (r.Destination.Port == port && r.Destination.MayMatchByDns(host)));
        return possible.Except(before.DestinationsOf(call.Source)).Any(r => Allows(policy, r, call) != passes)
            ? (null, "depends on whether DNS maps it to a Destination")
            : (passes, passes ? "passthrough" : "no linked Destination matches, and passthrough is denied");
    }

    private bool? Allows(MeshPolicy policy, DestinationRoute route, ObservedCall call) =>
        seesIntentions(route.Service) && policy.For(route.Service).Decide(call.Source) is { Permissions: null } decision
            ? decision.Allowed
            : null;
}
