using System.CommandLine;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.Contracts.Traffic;

namespace Konsul.Mesh.Cli.Commands.Traffic;

internal static class EdgesCommand
{
    private static readonly Argument<string?> Service = new("service")
    {
        Description = "Only traffic from or to this service",
        Arity = ArgumentArity.ZeroOrOne,
    };

    public static Command Create(CliEnvironment environment) =>
        new Command("edges", "Show the traffic between each pair of services")
        {
            Service, TrafficClient.From, TrafficClient.To, TrafficClient.Window,
        }.Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var response = await TrafficClient.GetAsync(run, TrafficRoutes.Edges, run.Value(Service));
        var report = response.Read(MeshJson.Default.EdgeTrafficReport);
        var names = report.Edges.Select(edge => TableView.Printable($"{TrafficText.Source(edge.Source)} => {edge.Destination}"));
        return new CommandResult
        {
            Data = response.Json(),
            Table = TableView.Of(Columns(report.Edges), report.Edges.Select(Row)),
            Names = [.. names.Distinct()],
            Message = TrafficClient.Message(run, report.Window, isIdle: report.Edges.Count == 0),
        };
    }

    /// <summary>Columns that would say the same in every row are for the wide form.</summary>
    private static string[] Columns(IReadOnlyList<EdgeTraffic> edges)
    {
        var crossesDatacenters = edges.Any(edge => edge.SourceDatacenter != edge.Datacenter);
        var hasSubsets = edges.Any(edge => edge.Subset.Length > 0);
        return
        [
            "SOURCE", WideUnless(crossesDatacenters, "SOURCE_DC"), "DESTINATION", WideUnless(crossesDatacenters, "DC"),
            WideUnless(hasSubsets, "SUBSET"), "PROTOCOL", "MTLS", .. TrafficText.StatsColumns,
        ];

        static string WideUnless(bool isNeeded, string header) => isNeeded ? header : header + "+";
    }

    private static string[] Row(EdgeTraffic edge) =>
    [
        TrafficText.Source(edge.Source), edge.SourceDatacenter, edge.Destination, edge.Datacenter,
        TrafficText.OrDash(edge.Subset), edge.Protocol, edge.MutualTls ? "yes" : "no", .. TrafficText.Cells(edge.Stats),
    ];
}
