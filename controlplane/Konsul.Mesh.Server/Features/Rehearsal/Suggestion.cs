using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.ConfigFiles;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Server.Features.ConfigEntries;
using Konsul.Mesh.Server.Features.Traffic;

namespace Konsul.Mesh.Server.Features.Rehearsal;

/// <summary>
/// The smallest entries under which the calls that succeed now also succeed with default deny. An entry replaces its destination's, so it
/// keeps every deny, permission and JWT requirement: it never allows a call that is denied now.
/// </summary>
/// <param name="declared">By destination, the sources that have it as an upstream but did not call it. They stay allowed.</param>
internal sealed class Suggestion(MeshPolicy current, Observation observed, ILookup<string, string> declared)
{
    private readonly MeshPolicy _defaultDeny = new(current.View, defaultAllow: false);

    /// <summary>Notes on where the entry being built allows more than was observed.</summary>
    private readonly List<string> _excess = [];

    /// <summary>As JSON.</summary>
    public List<byte[]> Entries { get; } = [];

    public List<(string Source, string Destination, string Reason)> Skipped { get; } = [];

    public SortedSet<string> Notes { get; } = new(StringComparer.Ordinal);

    /// <summary>A call that found no endpoint has no count, but needs an intention once its destination is up.</summary>
    public static ObservedCall AsAttempted(ObservedCall call) =>
        call is { Allowed: 0, Denied: 0, ReportedByDestination: false } ? call with { Allowed = 1 } : call;

    /// <summary>Notes that a source could not deliver some requests.</summary>
    public void NoteUndelivered(string source, string destination, bool l7)
    {
        var calls = observed.Calls.GetValueOrDefault(destination, []).FindAll(c => c.Source == source);
        var failed = $"Calls from {source} failed because {destination} was unavailable";
        if (l7 && calls.Exists(c => c.ReportedByDestination))
            Notes.Add($"{failed}. Their paths may be missing: repeat them and suggest again.");
        else if (calls.Exists(c => !c.ReportedByDestination))
            Notes.Add($"{failed}. They count as observed.");
    }

    /// <param name="destination">One with observed calls or declared callers.</param>
    /// <param name="l7">Whether to allow only the observed methods and paths.</param>
    /// <param name="usePatterns">Whether paths may be regular expressions.</param>
    public void Add(string destination, bool l7, bool usePatterns = true)
    {
        _excess.Clear();
        var (skipped, entry) = (Skipped.Count, Build(destination, l7, usePatterns));
        if (entry.Sources.IsEmpty)
            return;
        var json = EntryContent.Of(entry);
        if (Problem(json) is not { } problem)
        {
            Entries.Add(json);
            Notes.UnionWith(_excess);
            return;
        }

        Skipped.RemoveRange(skipped, Skipped.Count - skipped);
        if (l7 && usePatterns)
        {
            Add(destination, l7, usePatterns: false);
        }
        else if (l7)
        {
            Notes.Add($"{destination} is not narrowed to methods and paths: {problem}.");
            Add(destination, l7: false);
        }
        else
        {
            Skipped.Add((Intention.Everything, destination, $"its entry would be invalid: {problem}; use wildcard sources"));
        }
    }

    private static ObservedCall AnyRequest(string source, string destination) => new(
        source, destination, ServiceProtocol.Http, Method: "", Path: "", IsPrefix: true, Allowed: 1, Denied: 0,
        FirstSeen: default, LastSeen: default, ReportedByDestination: false);

    private static string? Problem(byte[] json)
    {
        try
        {
            ConfigEntryReader.ReadNew(json);
            return json.Length > ConfigEndpoints.MaxEntry ? "the entry is too large" : null;
        }
        catch (ConfigEntryException e)
        {
            return e.Message;
        }
    }

    private ServiceIntentions Build(string destination, bool l7, bool usePatterns)
    {
        var entry = EntryOf(destination) ?? new ServiceIntentions { Name = destination };
        var intentions = current.View.Intentions.ForDestination(destination);
        var wildcards = intentions.Where(i => i.DestinationName != destination && i.Action == IntentionAction.Allow).ToList();
        Notes.UnionWith(wildcards.Select(i =>
            $"The intention {i.SourceName} => {i.DestinationName} still allows calls that were not observed. Rehearse deleting it."));

        // An allow is the widest rule, so removing one allows nothing new, unless its callers then reach a wildcard that needs no JWT.
        var sources = entry.Sources.Where(s => s.Action != "allow" || (entry.Jwt is not null && wildcards.Count > 0))
            .ToDictionary(s => s.Key());
        var used = new HashSet<string>();
        var calledBy = observed.Calls.GetValueOrDefault(destination, []).GroupBy(c => c.Source);
        foreach (var edge in calledBy.OrderBy(s => s.Key, StringComparer.Ordinal))
        {
            var calls = edge.ToLookup(c => Predict(current, c).Verdict ?? c.Allowed > 0);
            if (calls[false].Sum(c => c.Allowed + c.Denied) is > 0 and var denied)
                Skipped.Add((edge.Key, destination, $"{denied} of {edge.Sum(c => c.Allowed + c.Denied)} observed calls are denied now"));
            if (calls.Contains(true))
                Allow([.. calls[true]], l7);
        }

        foreach (var caller in declared[destination])
        {
            if (!current.MayAllow(caller, destination))
            {
                Skipped.Add((caller, destination, "it is a declared upstream that had no calls, and is denied now"));
                continue;
            }

            _excess.Add($"{caller} => {destination} had no calls, but stays allowed because it is a declared upstream.");
            Allow([AnyRequest(caller, destination)], narrows: false);
        }

        foreach (var source in sources.Count > 0 ? entry.Sources : [])
        {
            var isUsed = used.Contains(source.Key());
            if (!sources.ContainsKey(source.Key()))
                Skipped.Add((source.Key(), destination, isUsed ? "replaced by its observed callers" : "unused, so removed"));
            else if (source.Action != "deny" && !isUsed)
                Notes.Add($"The intention {source.Key()} => {destination} was not used, but is kept because removing it could allow more.");
            else if (source.Action != "deny" && Intention.IsWildcard(source.Key()))
                _excess.Add($"The intention {source.Key()} => {destination} is kept, and allows callers that were not observed.");
        }

        return entry with { Sources = [.. sources.Values] };

        void Allow(List<ObservedCall> calls, bool narrows)
        {
            var decisive = intentions.FirstOrDefault(i => i.Matches(calls[0].Source, destination));
            used.Add(decisive?.DestinationName == destination ? decisive.SourceName : "");
            if (SourceOf(entry, decisive, calls, narrows, usePatterns) is { } source)
                sources[source.Key()] = source;
        }
    }

    /// <summary>The source that allows one service's calls; null if the intention that decides now remains and suffices.</summary>
    private SourceIntention? SourceOf(ServiceIntentions entry, Intention? decisive, List<ObservedCall> calls, bool l7, bool usePatterns)
    {
        var (name, destination) = (calls[0].Source, entry.Name);
        var source = entry.Sources.FirstOrDefault(s => s.Key() == name) ?? SourceIntention.Of(name);
        var jwt = Intention.PatternsOf(destination).Select(pattern => EntryOf(pattern)?.Jwt).FirstOrDefault(j => j is not null);
        if (decisive is not null && decisive.DestinationName != destination && jwt is not null)
        {
            Skipped.Add((name, destination, $"left to {decisive.SourceName} => {decisive.DestinationName}, because a JWT is required"));
            return null;
        }

        // Calls that the default policy allows need a wildcard entry's JWT. An intention of their own would exempt them.
        var inherited = entry.Jwt is null && decisive is not { Permissions.IsEmpty: true } ? jwt : null;
        if (decisive is { Permissions.IsEmpty: false })
        {
            if (l7 && decisive.Permissions.Any(p => p.Action == "allow"))
                _excess.Add($"{name} => {destination} keeps its permissions, which may allow more than was observed.");
            calls = calls.FindAll(c => Predict(current, c).MayAllowMoreThan(Predict(_defaultDeny, c)));
            return calls.Count == 0 ? null : source with { Permissions = [.. decisive.Permissions, .. Fallback(), .. Permissions(l7)] };
        }

        var isHttp = ConfigEntrySets.IsHttpLike(current.View.Config.ProtocolOf(destination));
        if (inherited is not null && !isHttp)
        {
            Skipped.Add((name, destination, "keeping the JWT of a wildcard entry requires an HTTP protocol in service-defaults"));
            return null;
        }

        var obstacle = !l7 || (!isHttp && calls.TrueForAll(c => Observation.RequestOf(c) is null)) ? null
            : !isHttp ? "its service-defaults declare no HTTP protocol"
            : calls.Exists(c => Observation.RequestOf(c) is null) ? $"{name} opened TCP connections"
            : calls.Find(c => Observation.RequestOf(c) == PartialRequest.Any) is { } unknown ? $"for {name}, {observed.WhyPartial(unknown)}"
            : "";
        if (obstacle is { Length: > 0 })
            Notes.Add($"{destination} is not narrowed to methods and paths: {obstacle}.");
        return obstacle == "" || inherited is not null
            ? source with { Action = "", Permissions = [.. Permissions(obstacle == "")] }
            : source with { Action = "allow" };

        // What less specific intentions deny now must stay denied. Their exceptions could not keep a wildcard entry's JWT.
        IEnumerable<IntentionPermission> Fallback() => new UnmatchedRequests(current.View.Intentions.ForDestination(destination))
            .RulesFor(name).Where(rule => rule.Action == "deny" || inherited is null);

        IEnumerable<IntentionPermission> Permissions(bool narrow)
        {
            var requests = narrow ? calls.Select(Observation.RequestOf).OfType<PartialRequest>() : [PartialRequest.Any];
            foreach (var permission in PermissionSuggestion.Allowing(requests, usePatterns))
            {
                if (l7 && PermissionSuggestion.Excess(permission.Http!) is { } excess)
                    _excess.Add($"{name} => {destination} allows more than was observed: {excess}");
                yield return permission with { Jwt = inherited };
            }
        }
    }

    private static CallPrediction Predict(MeshPolicy policy, ObservedCall call) =>
        CallPrediction.Of(policy.For(call.Destination).Decide(call.Source), Observation.RequestOf(call));

    private ServiceIntentions? EntryOf(string destination) =>
        current.View.Config.Find(ServiceIntentions.KindWord, destination) as ServiceIntentions;
}
