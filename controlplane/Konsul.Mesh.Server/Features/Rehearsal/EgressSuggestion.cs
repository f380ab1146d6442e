using System.Net;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.ConfigFiles;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Net;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.State.Queries;

namespace Konsul.Mesh.Server.Features.Rehearsal;

/// <summary>The Destinations, intentions and gateway links under which observed passthrough traffic succeeds with default deny.</summary>
internal static class EgressSuggestion
{
    /// <summary>The name of the Helm chart's gateway.</summary>
    public const string DefaultGateway = "terminating-gateway";

    /// <summary>One DNS label, so that it leaves room for the host in the SNI.</summary>
    private const int MaxStem = 48;

    /// <param name="seesGateway">Whether the token may read the gateway's entry, which the suggested one replaces.</param>
    public static void AddTo(Suggestion suggestion, MeshPolicy current, IEnumerable<ObservedCall> calls, string gateway, bool seesGateway)
    {
        var (view, names) = (current.View, new SortedSet<string>(StringComparer.Ordinal));
        var ordered = calls.OrderBy(c => c.Destination, StringComparer.Ordinal).ThenBy(c => c.Source, StringComparer.Ordinal);
        foreach (var callers in ordered.Where(IsNeeded).GroupBy(c => (Namespace: QualifiedName.NamespaceOf(c.Source), c.Destination)))
        {
            var (host, port) = ExternalHost.Parse(callers.Key.Destination)!.Value;
            var label = string.Concat(host.Take(MaxStem).Select(c => char.IsAsciiLetterOrDigit(c) ? c : '-'));
            var stem = QualifiedName.Of(callers.Key.Namespace, $"{label}-{port}".TrimStart('-'));
            var name = Enumerable.InfiniteSequence(2, 1).Select(i => $"{stem}-{i}").Prepend(stem).First(IsFree);
            names.Add(name);
            if (ExternalHost.IsAddress(host))
                suggestion.Notes.Add($"{name} allows every site at {host}, including those that other Destinations restrict.");
            suggestion.Entries.Add(EntryContent.Of(new ServiceDefaults
            {
                Name = name,
                Protocol = view.Config.DeclaredProtocolOf(name) is null ? "" : "tcp",
                Destination = new ServiceDestination { Addresses = [host], Port = port },
            }));
            var sources = callers.Select(c => new SourceIntention { Name = c.Source, Action = "allow" });
            suggestion.Entries.Add(EntryContent.Of(new ServiceIntentions
            {
                Name = name,
                Sources = [.. sources, new() { Name = Intention.Everything, Action = "deny" }],
            }));
        }

        if (names.Count == 0) return;
        suggestion.Notes.Add($"With ACLs, {gateway} first needs service:write on each Destination. The Helm chart's gateway gets it.");
        if (!seesGateway)
        {
            suggestion.Notes.Add($"Have these Destinations linked to the gateway {gateway}, whose entry this token may not read.");
            return;
        }

        var entry = view.Config.Find(TerminatingGateway.KindWord, gateway) as TerminatingGateway ?? new() { Name = gateway };
        names.RemoveWhere(name => entry.Services.Any(l => l.Name == name || (Intention.Covers(l.Name, name) && l.CaFile.Length == 0)));
        entry = entry with { Services = [.. entry.Services, .. names.Select(name => new LinkedService { Name = name })] };
        if (names.Count > 0) suggestion.Entries.Add(EntryContent.Of(entry));
        if (!view.Catalog.HasService(gateway)) suggestion.Notes.Add($"Start the gateway {gateway} before you write these entries.");

        bool IsFree(string name) => !names.Contains(name) && !KnownServices.Contains(view, name) && view.Config.Defaults(name) is null
            && view.Config.Find(ServiceIntentions.KindWord, name) is null;

        bool IsNeeded(ObservedCall call)
        {
            var reason = ExternalHost.Parse(call.Destination) is not var (host, _) ? "too many hosts to report; cover them with a wildcard"
                : EgressComparison.RouteOf(current, call) is not null ? "a Destination covers it"
                : call.Allowed == 0 ? "its connections are denied now"
                : IPAddress.TryParse(host, out var address) && LocalAddresses.IsScoped(address) ? "a gateway refuses link-local addresses"
                : null;
            if (reason is not null) suggestion.Skipped.Add((call.Source, call.Destination, reason));
            return reason is null;
        }
    }
}
