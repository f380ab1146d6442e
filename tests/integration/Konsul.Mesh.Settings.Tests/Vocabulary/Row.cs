using System.Collections.Immutable;
using System.Runtime.CompilerServices;

namespace Konsul.Mesh.Settings.Tests.Vocabulary;

/// <summary>Config entries with some fields under test, and what those fields do to calls from web to api.</summary>
/// <param name="Entries">In the notation that the project's README explains.</param>
internal sealed record Row(string Entries)
{
    /// <summary>They must pass with the entries as written, and fail once any one tested field is removed.</summary>
    public ImmutableArray<Step> Steps { get; private init; } = [];

    /// <summary>Whether the steps are repeated until they pass, because the effect comes in the background.</summary>
    public bool Polls { get; private init; }

    /// <summary>Replaces the steps, for an effect that traffic cannot show in process.</summary>
    public ConfigurationCheck? Configuration { get; private init; }

    /// <summary>Where the fields, or the steps, do not apply.</summary>
    public Cell ExcludedCells { get; private init; }

    /// <summary>Where the fields must get a warning, or be rejected.</summary>
    public Cell WarningCells { get; private init; }

    public ImmutableArray<Instance> Instances { get; private init; } = [Instance.FirstApi];

    /// <summary>What the apps speak: http, grpc or tcp. Null for the cell's protocol.</summary>
    public string? AppProtocol { get; private init; }

    public bool AppsUseTls { get; private init; }

    public static Row Given(string entries) => new(entries);

    /// <summary>Fields that act on HTTP and gRPC requests, and so must get a warning for TCP.</summary>
    public static Row GivenHttp(string entries) => Given(entries).WarnsIn(Cell.Tcp);

    /// <summary>Fields that never have an effect, and so must always get a warning.</summary>
    public static Row Warns(string entries) => Given(entries).WarnsIn(Cell.Everywhere);

    /// <summary>Puts each row's entries in place of the template's ellipsis.</summary>
    public static IEnumerable<Row> Within(string template, IEnumerable<Row> rows, Cell notIn = Cell.None) =>
        rows.Select(row => row.NotIn(notIn) with { Entries = template.Replace("...", row.Entries, StringComparison.Ordinal) });

    public Row WithInstances(params ImmutableArray<Instance> instances) => this with { Instances = instances };

    /// <summary>An app with the library speaks both versions of HTTP, so it cannot play such an app.</summary>
    public Row WithAppsSpeaking(string protocol) => NotIn(Cell.LibraryApp) with { AppProtocol = protocol };

    public Row WithAppsBehindTls() => this with { AppsUseTls = true };

    public Row NotIn(Cell cells) => this with { ExcludedCells = ExcludedCells | cells };

    public Row WarnsIn(Cell cells) => this with { WarningCells = WarningCells | cells };

    public Row Then(params ImmutableArray<Step> steps) => this with { Steps = steps };

    public Row ThenEventually(params ImmutableArray<Step> steps) => this with { Steps = steps, Polls = true };

    /// <param name="because">Why traffic cannot show the effect.</param>
    public Row ThenConfigures(
        Func<IProxyConfigurations, bool> holds, string because, [CallerArgumentExpression(nameof(holds))] string description = "") =>
        this with { Configuration = new(description, holds, because) };

    internal sealed record ConfigurationCheck(string Description, Func<IProxyConfigurations, bool> Holds, string Reason);
}
