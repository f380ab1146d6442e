using System.CommandLine;
using System.Globalization;
using System.IO.Pipelines;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Errors;
using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.Contracts.Traffic;

namespace Konsul.Mesh.Cli.Commands.Traffic;

/// <summary>Prints a line for each sampled request, until interrupted or until the server ends the tap.</summary>
internal static class TapCommand
{
    private static readonly Argument<string> Service = new("service") { Description = "The service whose proxies to tap" };
    private static readonly Option<string?> Method = new("--method") { Description = "Only this HTTP method", HelpName = "METHOD" };
    private static readonly Option<string?> Path = new("--path") { Description = "Only paths with this prefix", HelpName = "PREFIX" };

    private static readonly Option<int?> MinStatus = new("--min-status")
    {
        Description = "Only this status or higher; failed gRPC calls and connections count as 500, denied ones as 403",
        HelpName = "CODE",
    };

    private static readonly Option<int?> Rate = new("--rate")
    {
        Description = "Maximum requests per second, up to 500 [default: 50]",
        HelpName = "N",
    };

    private static readonly Option<int?> Count = new("--count") { Description = "Exit after this many requests", HelpName = "N" };
    private static readonly Option<bool> Headers = new("--headers") { Description = "Show request headers, with credentials redacted" };

    public static Command Create(CliEnvironment environment) =>
        new Command("tap", "Print a live sample of the requests that a service sends and receives; requires service:write")
        {
            Service, TrafficClient.From, TrafficClient.To, Method, Path, MinStatus, Rate, Count, Headers,
        }.Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        if (run.Settings.Format == OutputFormat.Name)
            throw new CliException(CliExit.Usage, "tap has no names to print; use --output table, wide, json or yaml");
        var count = InRange(run, Count, 1, int.MaxValue);
        var query = TrafficClient.Query(
            run, run.Required(Service), ("method", run.Value(Method)), ("path", run.Value(Path)),
            ("min-status", InRange(run, MinStatus, 100, 599)?.ToString(CultureInfo.InvariantCulture)),
            ("rate", InRange(run, Rate, 1, 500)?.ToString(CultureInfo.InvariantCulture)), ("headers", run.Value(Headers) ? "" : null));
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(run.Cancellation);
        var pipe = new Pipe();
        var download = DownloadAsync(run, TrafficRoutes.Tap.Path + query, pipe.Writer, stop.Token);
        try
        {
            using var lines = new StreamReader(pipe.Reader.AsStream());
            var printed = 0;
            var started = false;
            while (printed != count && await lines.ReadLineAsync(CancellationToken.None) is { } line)
            {
                if (!started && !run.Settings.Quiet)
                    Renderer.WriteText(run.Environment.Error, $"Tapping {run.Required(Service)}; press Ctrl-C to stop.\n");
                started = true;
                if (line.Length > 0)
                    Print(run, line, ++printed);
            }

            if (printed == count)
                return new CommandResult();
            TrafficClient.Found(await download);
            throw new CliException(CliExit.Failed, "the server ended the tap");
        }
        finally
        {
            await stop.CancelAsync();
            await ((Task)download).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static int? InRange(Invocation run, Option<int?> option, int minimum, int maximum) =>
        run.Value(option) is var value && (value < minimum || value > maximum)
            ? throw new CliException(CliExit.Usage, $"{option.Name} must be between {minimum} and {maximum}, got {value}")
            : value;

    /// <summary>The server's keepalives restart --timeout.</summary>
    private static async Task<ApiResponse> DownloadAsync(Invocation run, string path, PipeWriter to, CancellationToken stop)
    {
        await using var stream = to.AsStream();
        return await run.Api.DownloadAsync(path, stream, run.Progress, stop);
    }

    private static void Print(Invocation run, string line, int number)
    {
        var end = Parse(line, MeshJson.Default.TapEnd);
        if (end.Error.Length > 0)
            throw Failure(end);

        var output = run.Environment.Out;
        switch (run.Settings.Format)
        {
            case OutputFormat.Yaml:
                Renderer.WriteText(output, number > 1 ? "---\n" : "");
                YamlText.Write(JsonNode.Parse(line)!, output);
                break;
            case OutputFormat.Json:
                Renderer.WriteText(output, line + "\n");
                break;
            default:
                var request = Parse(line, MeshJson.Default.TappedRequest);
                Renderer.WriteText(output, Describe(request, isWide: run.Settings.Format == OutputFormat.Wide));
                break;
        }

        output.Flush();
    }

    private static T Parse<T>(string line, JsonTypeInfo<T> type)
    {
        try
        {
            return JsonSerializer.Deserialize(line, type) ?? throw new JsonException();
        }
        catch (JsonException)
        {
            throw new CliException(CliExit.Failed, "the tap ended: the response is truncated or not JSON");
        }
    }

    private static CliException Failure(TapEnd end)
    {
        var isDenied = end.Code is ApiErrorCode.PermissionDenied or ApiErrorCode.UnknownToken;
        return new CliException(isDenied ? CliExit.PermissionDenied : CliExit.Failed, $"the tap ended: {TableView.Printable(end.Error)}");
    }

    /// <summary>One line for the request, and one for each of its headers.</summary>
    private static string Describe(TappedRequest request, bool isWide)
    {
        string[] wideCells =
        [
            Labeled("sent", request.RequestBytes),
            Labeled("received", request.ResponseBytes),
            Labeled("proxy", request.Proxy),
            Labeled("upstream", request.Upstream),
            Labeled("trace", request.TraceId),
        ];
        string[] cells =
        [
            TrafficText.Time(request.Time, "HH:mm:ss.fff"),
            request.Direction == TapDirection.Inbound ? "in " : "out",
            $"{TrafficText.Source(request.Source)} => {request.Destination}",
            request.Protocol == CallProtocol.Tcp ? "TCP" : TrafficText.Count(request.Status),
            TrafficText.Duration(request.DurationMs).PadLeft(5),
            $"{request.Method} {request.Path}".Trim(),
            Labeled("grpc-status", (ulong)(request.GrpcStatus ?? 0)),
            Labeled("flag", request.Flag),
            .. isWide ? wideCells : [],
            Labeled("skipped", request.Skipped),
        ];
        var summary = string.Join("  ", cells.Where(cell => cell.Length > 0));
        var headers = request.Headers.Select(header => $"    {header.Key}: {header.Value}");
        return TableView.PrintableLines([summary, .. headers]);
    }

    private static string Labeled(string label, string text) => text.Length > 0 ? $"{label}={text}" : "";

    private static string Labeled(string label, ulong number) => number > 0 ? $"{label}={number}" : "";
}
