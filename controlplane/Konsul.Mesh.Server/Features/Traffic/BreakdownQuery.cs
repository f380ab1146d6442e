using System.Globalization;
using Grpc.Core;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Contracts.Traffic;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>One request for the calls to a service by route, status or instance, as its token may see them.</summary>
internal sealed class BreakdownQuery(ApiContext context, TrafficScope scope, TrafficSnapshot snapshot, CatalogView catalog)
{
    private readonly string _service = scope.Service ?? throw ApiException.BadRequest("Missing query parameter: service");

    private readonly Dimension _by = context.Query.Value("by") switch
    {
        "route" => Dimension.Route,
        "status" => Dimension.Status,
        "instance" => Dimension.Instance,
        var text => throw TrafficQuery.Invalid("by", text, "must be route, status or instance"),
    };

    /// <summary>The names under which the service's own proxies report.</summary>
    private List<string> Identities => field ??= [.. snapshot.Aliases.IdentitiesOf(_service).Where(context.Sees.Service)];

    private bool HidesIdentities => Identities.Count < snapshot.Aliases.IdentitiesOf(_service).Count;

    public TrafficBreakdown Run(TrafficStore store)
    {
        if (scope.To is { } to)
            throw TrafficQuery.Invalid("to", to, "does not apply to a breakdown, whose destination is the service");
        Authorize();
        var window = scope.Window(snapshot);
        var edges = snapshot.AllSeries.Where(s => Includes(s.Key)).ToList();
        var (rows, gaps) = store.Breakdown(_by, [.. edges.Select(s => s.Key.Destination)], window.From);
        rows.RemoveAll(r => !Includes(r.Series.Key));
        var connections = edges.Where(s => _by != Dimension.Instance && s.Key is { Inbound: true, Protocol: Protocol.Tcp });
        var lines = rows.Select(LineOf).Concat(connections.Select(s => new BreakdownLine("(tcp)", "", "", snapshot.Total(s))));

        var owners = edges.Select(s => s.Owner).Append("").ToHashSet();
        var missing = gaps.Where(g => owners.Contains(g.Subject)).Select(g => (g.Subject, g.FromMs, g.ToMs))
            .Concat(rows.Select(r => (r.Series.Owner, 0L, r.DiscardedUntil)));
        var windowWithGaps = window with { Gaps = [.. window.Gaps, .. Describe(window, missing)] };
        return new TrafficBreakdown
        {
            Window = windowWithGaps.ToObservedWindow(),
            By = context.Query.Value("by"),
            Rows = EntriesOf(BreakdownLine.Summarize(lines.Where(l => !l.Stats.IsEmpty), _by == Dimension.Route)),
        };
    }

    private static string StatusName(string key) => key.Split(' ') switch
    {
        ["0"] => "(no response)",
        ["gRPC", var number] when int.TryParse(number, CultureInfo.InvariantCulture, out var code) => $"gRPC {(StatusCode)code}",
        _ => key,
    };

    private List<BreakdownEntry> EntriesOf(List<BreakdownLine> lines)
    {
        // An instance ID is unique only on its node.
        var nodesByName = lines.DistinctBy(line => (line.Name, line.Node)).CountBy(line => line.Name).ToDictionary();
        return lines.ConvertAll(line =>
        {
            var uniqueName = nodesByName[line.Name] > 1 ? $"{line.Name} on {line.Node}" : line.Name;
            var isOwn = line.Caller.Length == 0;
            var knowsOpen = isOwn && (_by == Dimension.Instance || line.Stats.Requests == 0);
            return new BreakdownEntry
            {
                Key = isOwn ? uniqueName : $"{uniqueName} (at {line.Caller})",
                Name = line.Name,
                Node = line.Node,
                Caller = line.Caller,
                ClientErrors = line.Stats.ClientErrors,
                Stats = line.Stats.ToCallStats(knowsOpen),
            };
        });
    }

    private void Authorize()
    {
        context.Access.Require(AclResource.Service, AclAccess.Read, _service);
        if (_by != Dimension.Route)
            return;
        foreach (var name in HidesIdentities ? Identities.Append(_service) : Identities)
        {
            if (!context.Access.Allows(AclResource.Intention, AclAccess.Write, name))
                context.Access.Require(AclResource.Service, AclAccess.Write, name);
        }
    }

    private bool Includes(EdgeKey edge)
    {
        if ((scope.From ?? edge.Source) != edge.Source)
            return false;
        if (edge.Inbound)
            return Identities.Contains(edge.Destination);
        if (edge.Destination == _service)
            return scope.Includes(edge.Source, _service);

        // Callers reach these pods under the names of their Kubernetes Services.
        return snapshot.Aliases.IdentitiesOf(edge.Destination) is [var only] && only == _service && context.Sees.Service(edge.Destination);
    }

    private BreakdownLine LineOf(BreakdownState.Row row)
    {
        var (name, node) = _by switch
        {
            _ when row.Name.Length == 0 => (BreakdownLine.Other, ""),
            Dimension.Instance => (row.Series.Key.Inbound ? ReportingInstance(row) : CalledInstance(row)) ?? (BreakdownLine.Other, ""),
            Dimension.Status => (StatusName(row.Name), ""),
            _ => (row.Name, ""),
        };
        return new BreakdownLine(name, node, row.Series.Key.Inbound ? "" : row.Series.Key.Source, snapshot.Total(row.Series));
    }

    private (string Id, string Node)? ReportingInstance(BreakdownState.Row row)
    {
        if (row.Name.Split(BreakdownState.NodeSeparator) is not [var node, var id])
            return null;
        if (catalog.Instance(node, id) is { } proxy)
            return Visible(catalog.Instance(node, proxy.Proxy?.DestinationServiceId ?? id) ?? proxy);
        return context.Sees.Node(node) && context.Sees.Service(row.Series.Owner) ? ($"{id} (deregistered)", node) : null;
    }

    /// <summary>A caller can claim any instance, so only those that the catalog has for the destination are named.</summary>
    private (string Id, string Node)? CalledInstance(BreakdownState.Row row) => row.Name.Split('/', 2) switch
    {
        ["-"] => ("(no instance)", ""),
        [var node, var id] when row.Series.Key.Datacenter.Length == 0 && catalog.Instance(node, id) is { } instance
            && (instance.Proxy?.DestinationServiceName ?? instance.QualifiedName) == row.Series.Key.Destination => Visible(instance),
        _ => null,
    };

    private (string Id, string Node)? Visible(ServiceInstance instance) =>
        context.Sees.Instance(instance) ? (CatalogName.Bare(instance.Namespace, instance.Id), instance.Node) : null;

    private List<TrafficGap> Describe(TrafficWindow window, IEnumerable<(string Subject, long From, long To)> missing)
    {
        var start = window.From.ToUnixTimeMilliseconds();
        var subjects = missing.Where(m => m.To > start).GroupBy(m => context.Sees.Service(m.Subject) ? m.Subject : "");
        var gaps = subjects.Select(g => new TrafficGap(
            GapKind.NoBreakdown, g.Key, DateTimeOffset.FromUnixTimeMilliseconds(Math.Max(start, g.Min(m => m.From))),
            DateTimeOffset.FromUnixTimeMilliseconds(g.Max(m => m.To)),
            $"Some calls{(g.Key.Length > 0 ? $" that {g.Key} reported" : "")} may be in no row: "
                + "memory was short; raise --traffic-memory-mib")).ToList();
        if (HidesIdentities)
            gaps.Add(new(GapKind.Forbidden, "", window.From, window.To, "Pods whose identity this token may not read are left out"));
        return gaps;
    }
}
