using Konsul.Mesh.Model;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;
using Konsul.Mesh.State.Acl;
using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.Server.Features.Diagnostics;

/// <summary>The check of the state's size. It needs operator:read, and names only the consumers that the token may see.</summary>
internal sealed class QuotaFindings(StateUsage usage, AclFilter sees)
{
    private const double WarningShare = 0.7;

    /// <summary>A large value is refused before the last byte is taken.</summary>
    private const double FullShare = 0.97;

    private const int Named = 5;

    /// <param name="server">The voter with the smallest quota.</param>
    public IEnumerable<Finding> All(long quota, string server)
    {
        var share = (double)usage.Live / quota;
        if (share < WarningShare)
            return [];

        var size = $"{SizeText.Of(usage.Live)} of its quota of {SizeText.Of(quota)}";
        var fix = $"Delete what is not needed, or raise the quota, which is that of {server}: "
            + $"{MemoryLimit.For((2 * Math.Max(usage.Live, quota)) - 1).Advice}.";
        var finding = share < FullShare
            ? Finding.Warning($"The state takes {size}.", fix)
            : Finding.Error($"The state takes {size}, so writes that do not fit are refused, unless they keep the mesh running.", fix);
        return [finding with { Details = [.. Largest()] }];
    }

    /// <summary>The largest kinds, each with its largest consumers, so that a flood under many names shows too.</summary>
    private IEnumerable<string> Largest() =>
        from kind in Enum.GetValues<RecordKind>()
        where kind != RecordKind.History && usage.Of(kind) >= usage.Live / 50
        orderby usage.Of(kind) descending
        select $"{Title(kind)}: {SizeText.Of(usage.Of(kind))}{LargestOf(kind)}";

    private string LargestOf(RecordKind kind)
    {
        var largest = usage.Consumers.Where(entry => entry.Key.Kind == kind && entry.Key.Name.Length > 0)
            .OrderByDescending(entry => entry.Value)
            .Take(Named)
            .Where(entry => entry.Value >= usage.Of(kind) / 50 && IsVisible(entry.Key))
            .Select(entry => $"{NameOf(entry.Key)} has {SizeText.Of(entry.Value)}")
            .ToList();
        return largest.Count == 0 ? "" : $", of which {string.Join(", ", largest)}";
    }

    private static string Title(RecordKind kind) => kind switch
    {
        RecordKind.System => "The servers' own records",
        RecordKind.Services => "Instances and their checks",
        RecordKind.Config => "Config entries",
        RecordKind.Acl => "ACL records",
        RecordKind.Queries => "Prepared queries",
        RecordKind.Peerings => "Imports from peers",
        _ => kind.ToString(),
    };

    private static string NameOf(Consumer consumer)
    {
        var (ns, name) = NamespacedKey.Split(consumer.Name);
        var quoted = $"\"{DisplayText.Of(name, 80)}\"";
        return ns.Length == 0 || NamespacedKey.IsReserved(consumer.Name) ? quoted : $"{quoted} in the namespace {ns}";
    }

    private bool IsVisible(Consumer consumer) => consumer.Kind switch
    {
        RecordKind.Keys => sees.Key(consumer.Name),
        RecordKind.Nodes => sees.Node(consumer.Name),
        RecordKind.Services or RecordKind.Config or RecordKind.Acl => sees.Service(consumer.Name),
        RecordKind.Intentions => sees.IntentionsOf(consumer.Name),
        _ => false,
    };
}
