using System.CommandLine;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Model;

namespace Konsul.Mesh.Cli.Commands.Diagnostics;

internal static class ExplainCommand
{
    private static readonly Argument<string> Source = new("source") { Description = "The calling service or ingress gateway" };
    private static readonly Argument<string> Destination = new("destination") { Description = "The service that it calls" };
    private static readonly Option<string?> Method = new("--method") { Description = "HTTP method of the request", HelpName = "METHOD" };
    private static readonly Option<string?> Path = new("--path") { Description = "Path and query of the request", HelpName = "PATH" };

    public static Command Create(CliEnvironment environment) =>
        new Command("explain", "Follow a call through upstream, route, endpoints, intention and rate limit; exit 1 if a step fails")
        {
            Source, Destination, Method, Path,
        }.Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var (source, destination, path) = (Service(run, Source), Service(run, Destination), run.Value(Path) ?? "");
        if (path is not ("" or ['/', ..]))
            throw new CliException(CliExit.Usage, $"--path must start with /, got \"{TableView.Printable(path)}\"");
        var query = $"{ApiPath.Pair(source, destination)}&method={Uri.EscapeDataString(run.Value(Method) ?? "")}";
        var result = FindingText.Read(
            await run.Api.GetAsync($"/v1/mesh/explain?{query}&path={Uri.EscapeDataString(path)}", run.Cancellation));

        var text = new FindingText(run.Settings.Color, "endpoints".Length + 2);
        foreach (var step in result.Items("Steps"))
        {
            text.Line(step.Text("Status"), step.Text("Name"), step.Text("Message"));
            text.DetailsAndFix(step);
        }

        var failed = TableView.Printable(result.Text("FailedStep"));
        return new CommandResult
        {
            Code = result.IsTrue("Success") ? CliExit.Ok : CliExit.Failed,
            Data = result,
            Raw = text.Bytes,
            Names = failed.Length > 0 ? [failed] : [],
            Message = failed.Length > 0 ? $"The call from {source} to {destination} fails at the {failed} step." : "No step fails.",
        };
    }

    private static string Service(Invocation run, Argument<string> argument) => run.Required(argument) switch
    {
        var name when QualifiedName.Check(name) is { } reason =>
            throw new CliException(CliExit.Usage, $"the {argument.Name} \"{TableView.Printable(name)}\" {reason}"),
        var name => name,
    };
}
