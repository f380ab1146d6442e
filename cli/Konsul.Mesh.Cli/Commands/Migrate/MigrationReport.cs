using System.Globalization;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Cli.Commands.Migrate;

/// <summary>The outcome for every object. It never contains values or token secrets.</summary>
internal sealed class MigrationReport(bool dryRun)
{
    /// <summary>A table shows a count instead of more copied objects of one kind than this.</summary>
    private const int MaxListed = 20;

    private readonly List<Item> _items = [];
    private readonly List<string> _warnings = [];

    private sealed record Item(string Kind, string Name, Outcome Outcome, string Reason)
    {
        public bool IsLeft => Outcome >= Outcome.Conflict;

        public string Result => Outcome.ToString().ToLowerInvariant();
    }

    public void Add(string kind, string name, Outcome outcome, string reason = "") =>
        _items.Add(new Item(kind, name, outcome, Redactor.Redact(reason)));

    public void Skip(string kind, string name, string reason) => Add(kind, name, Outcome.Skipped, reason);

    /// <summary>Something to check before switching over. It does not change the exit code.</summary>
    public void Warn(string warning) => _warnings.Add(warning);

    public CommandResult ToResult()
    {
        var left = _items.Where(i => i.IsLeft).ToList();
        var copied = _items.Where(i => i.Outcome is Outcome.Created or Outcome.Updated).ToList();
        var unchanged = _items.Count - left.Count - copied.Count;
        var rows = copied.GroupBy(i => (i.Kind, i.Outcome))
            .SelectMany(g => g.Count() <= MaxListed ? g.ToList() : [g.First() with { Name = $"({Text(g.Count())} items)" }])
            .Concat(left);
        var summary = dryRun
            ? $"Dry run: {Text(copied.Count)} to copy, {Text(unchanged)} unchanged, {Text(left.Count)} cannot be copied."
            : $"{Text(copied.Count)} copied, {Text(unchanged)} unchanged, {Text(left.Count)} not copied.";
        return new CommandResult
        {
            Code = left.Count == 0 ? CliExit.Ok : CliExit.Failed,
            Data = new JsonObject
            {
                ["DryRun"] = dryRun,
                ["Copied"] = copied.Count,
                ["Unchanged"] = unchanged,
                ["NotCopied"] = left.Count,
                ["Items"] = new JsonArray([.. _items.Select(ToJson)]),
                ["Warnings"] = new JsonArray([.. _warnings.Select(w => (JsonNode)w)]),
            },
            Table = TableView.Of(["KIND", "NAME", "RESULT", "REASON"], rows.Select(i => new[] { i.Kind, i.Name, i.Result, i.Reason })),
            Names = [.. copied.Select(i => $"{i.Kind}/{i.Name}")],
            Message = string.Concat(_warnings.Select(w => $"Warning: {TableView.Printable(w)}\n")) + summary,
        };
    }

    private static JsonObject ToJson(Item item) =>
        new() { ["Kind"] = item.Kind, ["Name"] = item.Name, ["Result"] = item.Result, ["Reason"] = item.Reason };

    private static string Text(int count) => count.ToString(CultureInfo.InvariantCulture);
}
