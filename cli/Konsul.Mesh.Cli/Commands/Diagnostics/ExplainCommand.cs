using System.CommandLine;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Diagnosis;
using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Model.Headers;

namespace Konsul.Mesh.Cli.Commands.Diagnostics;

internal static class ExplainCommand
{
    private static readonly Argument<string> Source =
        new("source") { Description = "The calling service, SERVICE@PEER or ingress gateway" };
    private static readonly Argument<string> Destination = new("destination")
    {
        Description = "The service or SERVICE@PEER that it calls, or HOST:PORT outside the mesh",
    };
    private static readonly Option<string?> Method = new("--method") { Description = "HTTP method of the request", HelpName = "METHOD" };
    private static readonly Option<string?> Path = new("--path") { Description = "Path and query of the request", HelpName = "PATH" };

    private static readonly Option<string[]> Header = new("--header", "-H")
    {
        Description = "Request header (repeatable); with this or --jwt, the request has no other headers",
        HelpName = "NAME:VALUE",
    };

    private static readonly Option<string?> Jwt = new("--jwt")
    {
        Description = "Assume a valid JWT from this provider, with these claims as a JSON object",
        HelpName = "PROVIDER[=CLAIMS]",
    };

    public static Command Create(CliEnvironment environment) =>
        new Command("explain", "Follow a call through upstream, route, endpoints, intention and rate limit; exit 1 if a step fails")
        {
            Source, Destination, Method, Path, Header, Jwt,
        }.Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var source = Service(run, Source);
        var destination = Service(run, Destination);
        var path = run.Value(Path) ?? "";
        if (path is not ("" or ['/', ..]))
            throw new CliException(CliExit.Usage, $"--path must start with /, got \"{TableView.Printable(path)}\"");
        var method = run.Value(Method) ?? "";
        var exact = ExactRequest(run);
        var query = $"{ApiPath.Pair(source, destination)}&method={Uri.EscapeDataString(method)}&path={Uri.EscapeDataString(path)}{exact}";
        var response = FindingText.Found(await run.Api.GetAsync($"{DiagnosisRoutes.Explain.Path}?{query}", run.Cancellation));
        var explanation = response.Read(MeshJson.Default.CallExplanation);

        var text = new FindingText(run.Settings.Color, "endpoints".Length + 2);
        foreach (var step in explanation.Steps)
        {
            text.Line(step.Status, step.Name, step.Message);
            text.DetailsAndFix(step.Details, step.Fix);
        }

        return new CommandResult
        {
            Code = explanation.Success ? CliExit.Ok : CliExit.Failed,
            Data = response.Json(),
            Raw = text.Bytes,
            Names = explanation.FailedStep is null ? [] : [TableView.Printable(explanation.FailedStep)],
            Message = Conclusion(explanation, source, destination),
        };
    }

    private static string Conclusion(CallExplanation explanation, string source, string destination)
    {
        if (explanation.FailedStep is not null)
            return $"The call from {source} to {destination} fails at the {TableView.Printable(explanation.FailedStep)} step.";
        var hasWarnings = explanation.Steps.Any(step => step.Status == DiagnosisStatus.Warning);
        return hasWarnings ? "No step is certain to fail; see the warnings." : "No step fails.";
    }

    private static string ExactRequest(Invocation run)
    {
        var headers = (run.Value(Header) ?? []).Select(h => PseudoHeaders.SplitField(h) switch
        {
            not [[_, ..], _] => throw new CliException(CliExit.Usage, $"--header must be NAME:VALUE, got \"{TableView.Printable(h)}\""),
            [_, var value] when value.Contains("eyJ", StringComparison.Ordinal) && value.Count(c => c == '.') >= 2 =>
                throw new CliException(CliExit.Usage, "explain does not verify a JWT in --header; describe it with --jwt"),
            _ => $"&header={Uri.EscapeDataString(h)}",
        });
        return string.Concat(headers) + (run.Value(Jwt) is { } jwt ? $"&jwt={Uri.EscapeDataString(jwt)}" : "");
    }

    private static string Service(Invocation run, Argument<string> argument) => run.Required(argument) switch
    {
        var name when argument == Destination && ExternalHost.Parse(name) is not null => name,
        var name when PeeredName.Check(name) is { } reason =>
            throw new CliException(CliExit.Usage, $"the {argument.Name} \"{TableView.Printable(name)}\" {reason}"),
        var name => name,
    };
}
