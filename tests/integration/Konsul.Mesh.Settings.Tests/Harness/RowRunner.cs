using System.Diagnostics;
using System.Text.RegularExpressions;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Settings.Tests.Vocabulary;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Settings.Tests.Harness;

/// <summary>Runs a row through proxies in this process, with a new <see cref="TestMesh"/> for each run.</summary>
internal sealed class RowRunner(Apps apps, Row row)
{
    /// <summary>The library's random choices have no seed, so a control run with it may pass by chance, but not this often.</summary>
    private const int LibraryControlRuns = 12;

    /// <summary>
    /// Runs the row in each cell. In one cell where it takes effect, it also runs once without each tested field. Such a control run must
    /// fail, or the row would prove nothing about that field.
    /// </summary>
    /// <returns>Empty if the row holds.</returns>
    public async Task<List<string>> ProblemsAsync(IReadOnlyList<Cell> cells)
    {
        var runs = cells.Select(async cell => await ProblemAsync(cell) is { } problem ? $"{cell}: {problem}" : null);

        // A cell without mesh gateways is the cheapest.
        var controlCells = cells.Where(cell => !CellSelection.MustWarn(row, cell)).OrderBy(cell => (cell & Cell.AnyRemote) != 0).Take(1);
        var testedFields = new EntryText(row.Entries, text => text).Marked;
        var controls = controlCells.SelectMany(cell => testedFields.Select(async (field, index) =>
            await ControlFailsAsync(cell, index) ? null : $"{cell}: the same without {EntryText.PathOf(field)}"));

        var results = await Task.WhenAll(runs.Concat(controls));
        return [.. results.OfType<string>()];
    }

    /// <summary>Whether a message's field is this one or a block around it.</summary>
    private static bool Names(string named, string path) =>
        Regex.IsMatch(path, $@"^{Regex.Escape(named.Replace("[\"", ".").Replace("\"]", ""))}($|[.\[])");

    private async Task<bool> ControlFailsAsync(Cell cell, int withoutField)
    {
        var runs = (cell & Cell.AnyLibrary) == 0 ? 1 : LibraryControlRuns;
        for (var run = 0; run < runs; run++)
        {
            if (await ProblemAsync(cell, withoutField) is not null)
                return true;
        }

        return false;
    }

    /// <param name="withoutField">For a control run, the index of the tested field to remove.</param>
    private async Task<string?> ProblemAsync(Cell cell, int? withoutField = null)
    {
        await Task.Yield();
        await using var mesh = new TestMesh(apps, row, cell);
        var mustWarn = CellSelection.MustWarn(row, cell);
        var isControl = withoutField is not null;
        var text = mesh.Entries();
        var fields = text.Fields.ToList();
        if (withoutField is { } index)
            text.Marked[index].Parent!.AsObject().Remove(text.Marked[index].GetPropertyName());
        try
        {
            var warnings = mesh.Write(text);
            var wrong = fields.FindAll(f => warnings.Exists(w => w.Kind == f.Kind && Names(w.Warning.Field, f.Path)) != mustWarn);
            if (wrong.Count > 0 && !isControl)
                return mustWarn ? $"no warning about {wrong[0].Path}" : string.Join(' ', warnings);
        }
        catch (ConfigEntryException e)
        {
            var isExplained = fields.TrueForAll(f => Names(e.Path, f.Path)) || (cell.HasFlag(Cell.Tcp) && e.Message.Contains("tcp"));
            return mustWarn && isExplained ? null : e.Message;
        }

        return mustWarn ? null : await ObserveAsync(mesh, isControl);
    }

    private async Task<string?> ObserveAsync(TestMesh mesh, bool isControl)
    {
        mesh.RegisterAll();
        if (row.Configuration is { } configuration)
            return configuration.Holds(mesh) ? null : $"expected {configuration.Description}";

        await mesh.PushAsync();
        using var caller = new Caller(apps, mesh, isControl);
        var clock = Stopwatch.StartNew();
        string? problem = null;
        await Eventually.HoldsAsync(row.Entries, async () =>
        {
            problem = await Step.FirstProblemAsync(row.Steps, caller);
            return problem is null || !row.Polls || clock.Elapsed > caller.Patience;
        });
        return problem;
    }
}
