using System.CommandLine;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Contracts.Errors;
using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.Contracts.Traffic;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Cli.Commands.Traffic;

/// <summary>The options and requests that the traffic commands share.</summary>
internal static class TrafficClient
{
    public static readonly Option<string?> From = new("--from") { Description = "Only traffic from this service", HelpName = "SERVICE" };

    public static readonly Option<string?> To = new("--to") { Description = "Only traffic to this service", HelpName = "SERVICE" };

    public static readonly Option<string?> Window = new("--window")
    {
        Description = "How far back to look, up to 1h [default: 1m]",
        HelpName = "DURATION",
    };

    /// <summary>Runs a query of <c>/v1/mesh/traffic/</c> with the shared options.</summary>
    public static async Task<ApiResponse> GetAsync(Invocation run, MeshRoute route, string? service, string? by = null)
    {
        var window = run.Value(Window);
        if (window is not null && !(GoDuration.TryParse(window, out var length) && length >= TimeSpan.FromSeconds(1)))
            throw new CliException(CliExit.Usage, $"--window must be a duration of at least 1s, such as 5m, got \"{window}\"");
        var query = Query(run, service, ("window", window), ("by", by));
        var response = await run.Api.GetAsync(route.Path + query, run.Cancellation);
        return Found(response, by is null ? "collect" : "break down");
    }

    /// <summary>The query string for a service, <c>--from</c>, <c>--to</c> and those of the other parameters that are set.</summary>
    public static string Query(Invocation run, string? service, params (string Name, string? Value)[] others)
    {
        (string Name, string? Value)[] services = [("service", service), ("from", run.Value(From)), ("to", run.Value(To))];
        foreach (var (_, name) in services)
        {
            if (name is not null && PeeredName.Check(name) is { } reason)
                throw new CliException(CliExit.Usage, $"the service name \"{TableView.Printable(name)}\" {reason}");
        }

        var pairs = services.Concat(others).Where(p => p.Value is not null).Select(p => $"{p.Name}={Uri.EscapeDataString(p.Value!)}");
        return string.Join('&', pairs) is { Length: > 0 } query ? "?" + query : "";
    }

    /// <summary>Turns a 404 into an error, telling an unknown service from a server that lacks the route.</summary>
    public static ApiResponse Found(ApiResponse response, string verb = "collect")
    {
        if (response.IsFound)
            return response;
        if (response.Error.Code == ApiErrorCode.NotFound)
            throw new CliException(CliExit.Failed, TableView.Printable(response.Text));
        throw new CliException(CliExit.Failed, $"this server does not {verb} traffic: it is not konsul-server");
    }

    /// <summary>The warnings, then a hint if there was no traffic.</summary>
    /// <param name="spansNamespaces">Whether the route can cover all namespaces at once.</param>
    public static string? Message(Invocation run, ObservedWindow window, bool isIdle, bool spansNamespaces = true)
    {
        // A mesh that is younger than the default window gives correct rates for its shorter life, so that gap needs no warning.
        var acceptsShorterWindow = run.Value(Window) is null && !isIdle;
        var gaps = window.Gaps.Where(gap => !acceptsShorterWindow || gap.Kind != GapKind.BeforeStart);
        var lines = TrafficText.Warnings(window with { Gaps = [.. gaps] }).ToList();
        if (isIdle)
        {
            var alternative = spansNamespaces && run.Settings.Namespace is null ? ", or -n '*' for all namespaces" : "";
            lines.Add($"No traffic in the last {run.Value(Window) ?? "1m"}. Only calls through a proxy count, a few seconds after they "
                + $"end; try a longer --window{alternative}. With ACLs, the token must be able to read the services.");
        }

        return lines.Count > 0 ? string.Join('\n', lines) : null;
    }
}
