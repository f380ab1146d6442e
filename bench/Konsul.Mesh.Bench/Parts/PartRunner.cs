using System.Globalization;
using System.Text;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Parts;

/// <summary>Measures one part after the other; each fills the same table.</summary>
/// <param name="title">Of the table, and in small letters the beginning of its files' names.</param>
internal sealed class PartRunner(string title, IReadOnlyList<Part> parts, BenchOptions options, TimeProvider time, TextWriter output)
{
    private IEnumerable<Part> Selected => parts.Where(p => options.NamedParts.Count == 0 || options.NamedParts.Contains(p.Name));

    public async Task<int> RunAsync(CancellationToken cancel)
    {
        var folder = Directory.CreateTempSubdirectory("konsul-bench-").FullName;
        List<FigureRow> figures = [];
        List<string> failed = [];
        try
        {
            foreach (var part in Selected)
                await PartAsync(part, Path.Combine(folder, part.Name), figures, failed, cancel);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }

        var at = time.GetUtcNow();
        var markdown = Write(at, figures, failed);
        await output.WriteLineAsync($"\n{markdown}", cancel);
        var name = title.ToLowerInvariant().Replace(' ', '-') + "-" + at.ToString("yyyyMMdd-HHmmss", CultureInfo.InvariantCulture);
        var path = await ReportFiles.WriteAsync(options.ResultsFolder, name, new { At = at, Machine = Machine.Describe(), Figures = figures, Failed = failed }, markdown, cancel);
        await output.WriteLineAsync($"wrote {path}.md and .json", cancel);
        return failed.Count == 0 ? 0 : 1;
    }

    private async Task PartAsync(Part part, string folder, List<FigureRow> figures, List<string> failed, CancellationToken cancel)
    {
        try
        {
            var missing = part.Programs.Where(p => !options.HasProgram(p)).ToArray();
            if (missing.Length > 0)
                throw new BenchException($"required programs not found: {string.Join(", ", missing)}");
            await using var server = await KonsulServer.StartAsync(options.KonsulBin, folder, time, cancel);
            server.ProxyLimits = part.OwnLimits is null ? ProxyLimits.Default : ProxyLimits.None;
            var measured = await part.Measure(new PartRun(options, server, folder, time, output), cancel);
            figures.AddRange(measured);
            foreach (var figure in measured)
                await output.WriteLineAsync(figure.ToString(), cancel);
        }
        catch (Exception e) when (BenchException.IsOfOnePart(e, cancel))
        {
            failed.Add($"{part.Name}: {e.Message.Trim()}");
            await output.WriteLineAsync($"{part.Name} FAILED: {e.Message.Trim()}", cancel);
        }
    }

    private string Write(DateTimeOffset at, IReadOnlyList<FigureRow> figures, IReadOnlyList<string> failed)
    {
        var text = new StringBuilder();
        text.Append(CultureInfo.InvariantCulture, $"# {title}\n\n{at:yyyy-MM-dd HH:mm} UTC, {Machine.Describe()}\n\n");
        text.Append(CultureInfo.InvariantCulture, $"* {LimitsNote.Of(options.KonsulBin)}\n");
        foreach (var exceptions in Selected.Where(p => p.OwnLimits is not null).GroupBy(p => p.OwnLimits, p => p.Name))
        {
            text.Append(CultureInfo.InvariantCulture, $"* Except in {string.Join(", ", exceptions)}: {exceptions.Key}.\n");
        }

        text.AppendJoin("", failed.Select(f => $"* **failed**, not measured: {f}\n"));
        text.Append('\n');
        if (figures.Count > 0)
            MarkdownTable.WriteFigures(text, figures);
        return text.ToString();
    }
}
