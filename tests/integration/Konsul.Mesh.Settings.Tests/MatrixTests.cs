using System.Reflection;
using System.Text;
using System.Text.Json.Serialization;
using System.Text.RegularExpressions;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Warnings;
using Konsul.Mesh.Settings.Tests.Harness;
using Konsul.Mesh.Settings.Tests.Rows;
using Konsul.Mesh.Settings.Tests.Vocabulary;
using Konsul.Mesh.State;

namespace Konsul.Mesh.Settings.Tests;

/// <summary>
/// Every config entry field takes effect or gets a warning. KONSUL_MATRIX_SEED selects other cells, or <c>all</c>, and KONSUL_MATRIX_ROWS
/// is a pattern for the rows to run.
/// </summary>
public sealed class MatrixTests(Apps apps, ITestOutputHelper output) : IClassFixture<Apps>
{
    private static readonly string Seed = Environment.GetEnvironmentVariable("KONSUL_MATRIX_SEED") ?? "41";
    private static readonly string? RowPattern = Environment.GetEnvironmentVariable("KONSUL_MATRIX_ROWS");

    private static readonly Row[] All =
    [
        .. DefaultsRows.All(), .. UpstreamRows.All(), .. RouterRows.All(), .. ResolverRows.All(), .. SecurityRows.All(),
        .. RateLimitRows.All(), .. GatewayRows.All(), .. AttachedRows.All(), .. PeeringRows.All(),
    ];

    /// <summary>Fields that describe an entry or configure the servers, and ask nothing of a proxy.</summary>
    private static readonly Regex Descriptive =
        new(@" (Name|Meta\.\*|CreateIndex|ModifyIndex|Sources\[]\.(Precedence|Type|Description|Legacy.*)|.*\.ParsedFromCheck"
            + @"|Peering\.PeerThroughMeshGateways)$");

    public static TheoryData<int> Numbers() => NumbersOf(_ => true);

    /// <summary>One row in eight, or all that the pattern selects.</summary>
    public static TheoryData<int> SampleNumbers() => NumbersOf(row => RowPattern is not null || HashOf(row, 0) % 8 == 0);

    public static TheoryData<int> LibraryNumbers() => NumbersOf(row => CellSelection.AllWithLibrary(row).Length > 0);

    [Fact]
    public void EveryField_HasARow()
    {
        var marked = All.SelectMany(row => new EntryText(row.Entries, text => text).Fields).Select(f => $"{f.Kind} {f.Path}").ToList();
        var fields = Fields().Select(f => f.Path).Where(f => !Descriptive.IsMatch(f)).ToList();

        var missing = fields.Where(f => !marked.Exists(new Regex($"^{f.Replace("[]", @"\[\d+]").Replace("*", "[^.]+")}$").IsMatch));

        Assert.True(!missing.Any(), $"No row marks:\n{string.Join('\n', missing)}");
        var kinds = All.CountBy(row => row switch
        {
            { WarningCells: Cell.Everywhere } => "warning",
            { Configuration: null } => "traffic",
            _ => "configuration",
        });
        output.WriteLine($"{fields.Count} fields; rows: {string.Join(' ', kinds)}");
    }

    [Theory]
    [InlineData("30")]
    [InlineData("30ns")]
    [InlineData("30000")]
    public void Duration_InNanoseconds_GetsAWarning(string value) => Assert.All(Fields().Where(f => f.Type == typeof(TimeSpan)), field =>
    {
        var (kind, path) = (field.Path.Split(' ')[0], field.Path.Split(' ')[1]);
        var text = $"{kind} api {path.Replace("[].", ": [{")}: {value}{string.Concat(Enumerable.Repeat("}]", path.Count('[')))}";
        var entry = ConfigEntryReader.ReadStored(Encoding.UTF8.GetBytes(new EntryText(text, t => t).Entries.Single().Value.ToJsonString()));

        var warning = Assert.Single(SettingWarnings.Of(entry, new StateStore().View.Config));

        Assert.Equal(path.Replace("[]", "[0]"), warning.Field);
        Assert.Contains("nanoseconds", warning.Problem, StringComparison.Ordinal);
    });

    [Theory]
    [MemberData(nameof(SampleNumbers))]
    public Task SampleRow_InItsCells_TakesEffectOrGetsAWarning(int number) => Row_InItsCells_TakesEffectOrGetsAWarning(number);

    [Theory]
    [MemberData(nameof(Numbers))]
    [Trait("Suite", "long")]
    public async Task Row_InItsCells_TakesEffectOrGetsAWarning(int number)
    {
        var row = All[number];
        var cells = CellsOf(row);

        var problems = await new RowRunner(apps, row).ProblemsAsync(cells);

        Assert.NotEmpty(cells);
        Assert.True(row.WarningCells == Cell.Everywhere || row.Configuration is not null || !row.Steps.IsEmpty, "The row checks nothing.");
        Assert.True(problems.Count == 0, $"{row.Entries}\n{string.Join('\n', problems)}");
    }

    [Fact]
    public Task Jwt_WithTheLibrary_TakesEffect() => Row_WithTheLibrary_TakesEffect(
        Array.FindIndex(All, row => row.Entries.Contains("!tested Issuer", StringComparison.Ordinal)));

    [Theory(SkipTestWithoutData = true)]
    [MemberData(nameof(LibraryNumbers))]
    [Trait("Suite", "long")]
    public async Task Row_WithTheLibrary_TakesEffect(int number)
    {
        var row = All[number];
        Cell[] cells = Seed == "all" ? CellSelection.AllWithLibrary(row) : [.. CellSelection.SampleWithLibrary(row, RandomOf(row))];

        var problems = await new RowRunner(apps, row).ProblemsAsync(cells);

        output.WriteLine($"{cells.Length} cells");
        Assert.True(problems.Count == 0, $"{row.Entries}\n{string.Join('\n', problems)}");
    }

    /// <summary>A proxy that rejects a resource loses every other setting in it.</summary>
    [Theory]
    [InlineData("30us", 1)]
    [InlineData("9000h", int.MaxValue)]
    [Trait("Suite", "long")]
    public Task ExtremeValue_ThatAServerAccepts_IsAcceptedByProxies(string duration, int number) => Assert.AllAsync(
        from row in All
        from cell in CellSelection.All(row).Where(cell => !CellSelection.MustWarn(row, cell)).Take(1)
        from field in new EntryText(row.Entries, text => text).Marked.Index()
        where Regex.IsMatch($"{field.Item}", @"^\d+(ms|s|m|h)?$")
        select (Path: EntryText.PathOf(field.Item), field.Index, Cell: cell, Row: row),
        async item =>
        {
            await using var mesh = new TestMesh(apps, item.Row, item.Cell);
            var text = mesh.Entries();
            var field = text.Marked[item.Index];
            field.Parent![field.GetPropertyName()] = $"{field}".All(char.IsDigit) ? number : duration;
            if (Record.Exception(() => mesh.Write(text)) is ConfigEntryException)
                return;
            mesh.RegisterAll();
            Assert.All([mesh.Caller, mesh.Destination], Assert.NotNull);
        });

    private static TheoryData<int> NumbersOf(Func<Row, bool> isWanted) =>
        new(Enumerable.Range(0, All.Length).Where(i => isWanted(All[i]) && Regex.IsMatch(All[i].Entries, RowPattern ?? "")));

    private static Cell[] CellsOf(Row row) => Seed == "all" ? CellSelection.All(row) : [.. CellSelection.Sample(row, RandomOf(row))];

    /// <summary>The sample depends on the row's text and not on its number, so a new row leaves the others' cells alone.</summary>
    private static Random RandomOf(Row row) => new(HashOf(row, int.Parse(Seed)));

    private static int HashOf(Row row, int seed) => row.Entries.Aggregate(seed, (hash, c) => unchecked((hash * 31) + c));

    private static IEnumerable<(string Path, Type Type)> Fields() =>
        typeof(ConfigEntry).Assembly.GetTypes().Where(t => t.IsSubclassOf(typeof(ConfigEntry)))
            .SelectMany(t => Members($"{((ConfigEntry)Activator.CreateInstance(t)!).Kind} ", t));

    private static IEnumerable<(string, Type)> Members(string prefix, Type type) =>
        type.GetProperties().Where(p => p.CanWrite && !p.IsDefined(typeof(JsonIgnoreAttribute)))
            .SelectMany(p => Fields(prefix + (p.GetCustomAttribute<JsonPropertyNameAttribute>()?.Name ?? p.Name), p.PropertyType));

    private static IEnumerable<(string, Type)> Fields(string path, Type type) => type.GenericTypeArguments switch
    {
        [var inner] => Fields(Nullable.GetUnderlyingType(type) is null ? path + "[]" : path, inner),
        [_, var value] => Fields(path + ".*", value),
        _ => type.IsClass && type != typeof(string) ? Members(path + ".", type) : [(path, type)],
    };
}
