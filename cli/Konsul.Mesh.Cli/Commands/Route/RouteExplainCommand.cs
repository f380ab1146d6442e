using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Commands.Config;
using Konsul.Mesh.Cli.ConfigFiles;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Headers;
using Konsul.Mesh.Model.Routing;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Cli.Commands.Route;

/// <summary>Compiles a service's chain from the server's entries, or from files, and follows one request through it.</summary>
internal static class RouteExplainCommand
{
    private static readonly Argument<string> Method = new("method") { Description = "HTTP method, such as GET" };
    private static readonly Argument<string> Url = new("url")
    {
        Description = "Request URL; the first label of the host is the service, as in http://web/admin?x=1",
    };
    private static readonly Option<string[]> Header = new("--header", "-H")
    {
        Description = "Request header (repeatable)",
        HelpName = "NAME:VALUE",
    };
    private static readonly Option<string?> Files = new("--dir")
    {
        Description = "Read config entries from this directory instead of the server",
        HelpName = "DIR",
    };
    private static readonly Option<string?> Datacenter = new("--datacenter")
    {
        Description = "Datacenter of the caller [default: dc1]",
        HelpName = "NAME",
    };

    private static readonly UriCreationOptions AsWritten = new() { DangerousDisablePathAndQueryCanonicalization = true };

    private static readonly string[] Kinds =
        [ProxyDefaults.KindWord, ServiceDefaults.KindWord, ServiceRouter.KindWord, ServiceSplitter.KindWord, ServiceResolver.KindWord];

    public static Command Create(CliEnvironment environment) => new Command("explain", "Show the route, split and target that a request would take")
    {
        Method, Url, Header, Files, Datacenter,
    }.Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var (service, request) = RequestOf(run);
        var entries = run.Value(Files) is { } folder ? FromFiles(run, folder) : await ConfigCommands.FetchAsync(run, Kinds);
        DiscoveryChain chain;
        try
        {
            chain = ChainCompiler.Compile(entries, new ChainRequest { Service = service, Datacenter = run.Value(Datacenter) ?? "dc1" });
        }
        catch (ChainException e)
        {
            throw new CliException(CliExit.Failed, e.Message);
        }

        var node = chain.Nodes[chain.StartNode];
        var (label, route) = ("default", (ChainRoute?)null);
        string? path = request.Path;
        if (node is RouterNode router)
        {
            var at = RouteMatcher.Find(router, request);
            route = router.Routes[at];
            label = at == router.Routes.Length - 1 ? "default" : string.Create(CultureInfo.InvariantCulture, $"Routes[{at}]");
            path = ForwardedPath(router, at, request);
            node = route.NextNode.Length > 0 && path is not null ? chain.Nodes[route.NextNode] : null;
        }

        var targets = Targets(chain, node);
        var does = path is null ? "answers 400: the app could read the path as an excluded one" : Does(route?.Definition, request, path);
        return new CommandResult
        {
            Data = new JsonObject
            {
                ["Service"] = service,
                ["Protocol"] = chain.Protocol,
                ["Route"] = label,
                ["Does"] = does,
                ["Targets"] = new JsonArray([.. targets.Select(t => (JsonNode)new JsonObject
                {
                    ["Weight"] = t.Weight,
                    ["Target"] = t.Node.Target,
                    ["Failover"] = new JsonArray([.. t.Node.FailoverTargets.Select(f => (JsonNode)f)]),
                    ["ConnectTimeout"] = DurationText.Format(t.Node.ConnectTimeout),
                    ["LoadBalancer"] = t.Node.LoadBalancer?.Policy ?? "",
                })]),
            },
            Table = TableView.Of(
                ["ROUTE", "DOES", "WEIGHT", "TARGET", "FAILOVER", "BALANCER+", "CONNECT TIMEOUT+"],
                targets.Count == 0
                    ? [[label, does, "-", "-", "-", "-", "-"]]
                    : targets.Select(t => new[]
                    {
                        label, does, t.Weight.ToString("0.####", CultureInfo.InvariantCulture), t.Node.Target,
                        t.Node.FailoverTargets.IsEmpty ? "-" : string.Join(',', t.Node.FailoverTargets),
                        t.Node.LoadBalancer?.Policy is { Length: > 0 } policy ? policy : "-", DurationText.Format(t.Node.ConnectTimeout),
                    })),
            Names = [.. targets.Select(t => t.Node.Target)],
        };
    }

    /// <returns>Null if the caller's proxy refuses the path.</returns>
    private static string? ForwardedPath(RouterNode router, int matched, ChainHttpRequest request)
    {
        var rules = router.Routes.Select(route => new PathRule(new RouteRule
        {
            Match = route.Definition.Match?.Http,
            Shares = route.NextNode.Length > 0 ? [new(route.NextNode, RouteShare.Whole)] : [],
            Fault = route.Definition.Fault,
            PrefixRewrite = route.Definition.Destination?.PrefixRewrite ?? "",
            PathRewrite = route.Definition.Destination?.PathRewrite ?? "",
            RegexRewrite = route.Definition.Destination?.RegexRewrite,
        })).ToList();
        return new PathGuard(rules).Admit(request, rules[matched], isFromOutside: false);
    }

    private static EntrySet FromFiles(Invocation run, string folder)
    {
        var entries = new EntrySet();
        foreach (var (_, entry) in EntrySet.ReadFiles([folder], run.Environment.WarnSkipped, run.Settings.Namespace))
        {
            entries.Put(entry);
        }

        return entries;
    }

    private static List<(double Weight, ResolverNode Node)> Targets(DiscoveryChain chain, ChainNode? node) => node switch
    {
        SplitterNode splitter => [.. splitter.Splits.Select(s => (s.Weight, (ResolverNode)chain.Nodes[s.NextNode]))],
        ResolverNode resolver => [(100, resolver)],
        RouterNode or null => [],
    };

    /// <summary>Summarizes a route's actions on the request.</summary>
    private static string Does(ServiceRoute? route, ChainHttpRequest request, string forwardedPath)
    {
        if (route?.Response is { } response)
        {
            return string.Create(CultureInfo.InvariantCulture, $"answers {response.StatusCode}");
        }

        if (route?.Redirect is { } redirect)
        {
            var status = redirect.StatusCode == 0 ? 302 : redirect.StatusCode;
            var path = redirect.Path.Length > 0 ? redirect.Path : redirect.PathPrefix.Length > 0 ? Rewrite(route, redirect.PathPrefix, request.Path) : request.Path;
            return string.Create(CultureInfo.InvariantCulture, $"redirects {status} to {redirect.Host}{path}");
        }

        var words = new List<string>();
        if (route?.Destination is { PrefixRewrite: not "" } or { PathRewrite: not "" } or { RegexRewrite: not null })
        {
            words.Add($"path {forwardedPath}");
        }

        if (route?.Cors is not null)
        {
            words.Add("CORS");
        }

        if (route?.Destination is { NumRetries: > 0 } retried)
        {
            words.Add(string.Create(CultureInfo.InvariantCulture, $"{retried.NumRetries} retries"));
        }

        if (route?.Destination is { PerTryTimeout.Ticks: > 0 } limited)
        {
            words.Add($"{DurationText.Format(limited.PerTryTimeout)} a try");
        }

        if (route?.Destination is { HedgeDelay.Ticks: > 0 } hedged)
        {
            words.Add($"hedged after {DurationText.Format(hedged.HedgeDelay)}");
        }

        if (route?.Destination?.RequestTimeout is { } timeout && timeout > TimeSpan.Zero)
        {
            words.Add($"timeout {DurationText.Format(timeout)}");
        }

        foreach (var mirror in route?.AllMirrors() ?? [])
        {
            words.Add(string.Create(CultureInfo.InvariantCulture, $"mirrors {mirror.Percent ?? 100}% to {mirror.Service}"));
        }

        if (route?.Fault is not null)
        {
            words.Add("faults");
        }

        return words.Count == 0 ? "forwards" : "forwards, " + string.Join(", ", words);
    }

    private static string Rewrite(ServiceRoute route, string with, string path) =>
        RequestPath.Rewrite(path, route.Match?.Http?.LiteralPath() ?? "", with);

    private static (string Service, ChainHttpRequest Request) RequestOf(Invocation run)
    {
        var text = run.Required(Url);
        if (!Uri.TryCreate(text, in AsWritten, out var url) || !url.IsAbsoluteUri || url.Scheme is not ("http" or "https" or "grpc") || url.Host.Length == 0)
        {
            throw new CliException(CliExit.Usage, $"\"{text}\" must be a URL such as http://web/path");
        }

        var service = url.Host.Split('.')[0];
        if (Names.CheckName(service) is { } wrong)
        {
            throw new CliException(CliExit.Usage, $"\"{service}\" is not a valid service name: it {wrong}");
        }

        if (url.Host.Split('.') is [_, .. { Length: > 0 } domain] && !domain.Any(label => label is "service" or "virtual" or "svc"))
        {
            Renderer.WriteText(
                run.Environment.Error, $"konsulctl: following the routes of the service {service}; for a gateway's host, use explain\n");
        }

        var headers = (run.Value(Header) ?? []).Select(h => PseudoHeaders.SplitField(h) is [{ Length: > 0 } name, var value]
            ? KeyValuePair.Create(name.Trim(), value.Trim())
            : throw new CliException(CliExit.Usage, $"--header must be NAME:VALUE, got \"{h}\""));
        service = QualifiedName.Of(run.Settings.Namespace ?? "", service);
        return (service, new ChainHttpRequest(run.Required(Method).ToUpperInvariant(), url.PathAndQuery, [.. headers]));
    }
}
