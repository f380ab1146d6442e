using System.Text.Json.Nodes;

namespace Konsul.Mesh.Cli.Commands.Migrate.Ingress;

/// <summary>Writes the routes of each server. An Ingress's paths stay in routes of their own, in its namespace.</summary>
internal sealed class RouteWriter(
    GatewayWriter gateway, ControllerConfig config, InputObjects input, OutputResources output, IngressReport report)
{
    /// <summary>The CRD's limit for one route.</summary>
    private const int MaxRules = 16;

    private readonly Dictionary<SourceIngress, string> _policies = [];

    public void Write(NginxServer server)
    {
        var (http, tls, oldest) = (gateway.Http(server), gateway.Tls(server), server.Ingresses[0]);
        if (server.RedirectsTo is { } host)
        {
            Add(server, oldest, "-www", [http, tls], [[ForEveryPath(Filters.Redirect(308, host: host))]]);
            return;
        }

        var byIngress = server.Locations.GroupBy(location => location.Source.Ingress).ToList();
        var redirectsAll = server.Passthrough is not null || (tls is not null && byIngress.TrueForAll(own => Redirects(server, own.Key)));
        if (redirectsAll)
            Add(server, oldest, "-to-https", [http], [[ForEveryPath(Filters.ToHttps())]]);
        if (server.Passthrough is { } passthrough)
        {
            WritePassthrough(server, passthrough, tls!);
            return;
        }

        var rules = new RuleWriter(server, config.StrictTransportSecurity, PolicyOf, input, output, report);
        foreach (var locations in byIngress)
        {
            var redirects = Redirects(server, locations.Key);
            var isOnlyHttps = redirects && tls is not null;
            var served = locations.Select(location => rules.Serve(location, redirectsForwardedHttp: redirects && tls is null));
            Add(server, locations.Key, "", isOnlyHttps ? [tls] : [http, tls], served);
            if (isOnlyHttps && !redirectsAll)
                Add(server, locations.Key, "-to-https", [http], locations.Select(rules.RedirectToHttps));
        }
    }

    /// <summary>An Ingress's own redirect comes before that to HTTPS.</summary>
    private static bool Redirects(NginxServer server, SourceIngress ingress) =>
        ingress.Filters.Redirect is null && (ingress.ForceSslRedirect || (ingress.SslRedirect && server.HasTls));

    private static JsonObject ForEveryPath(JsonObject filter) => new() { ["filters"] = new JsonArray(filter) };

    private static JsonObject SpecOf(NginxServer server, JsonObject?[] parents, IEnumerable<JsonObject> rules) => new()
    {
        ["parentRefs"] = new JsonArray([.. parents.OfType<JsonObject>().Select(parent => parent.DeepClone())]),
        ["hostnames"] = server.Host.Length == 0 ? null : Filters.Strings([server.Host]),
        ["rules"] = new JsonArray([.. rules]),
    };

    private string PolicyOf(SourceIngress ingress) =>
        _policies[ingress] = _policies.GetValueOrDefault(ingress) ?? output.AddFilter(ingress, "", ingress.Policy.DeepClone().AsObject());

    private void WritePassthrough(NginxServer server, IngressPath path, JsonObject parent)
    {
        var rule = new JsonObject { ["backendRefs"] = new JsonArray(path.Backend.ToJson()) };
        output.Add(OutputResources.GatewayApi, "TLSRoute", path.Ingress.Name, SpecOf(server, [parent], [rule]));
        if (!Redirects(server, path.Ingress))
            report.Warn($"{path.Ingress}", $"plaintext requests for {server.Host} are redirected to HTTPS, because it has ssl-passthrough");
    }

    /// <param name="groups">The rules of each location. Their order counts, so they stay in one route.</param>
    private void Add(NginxServer server, SourceIngress ingress, string suffix, JsonObject?[] parents, IEnumerable<List<JsonObject>> groups)
    {
        List<List<JsonObject>> routes = [[]];
        foreach (var group in groups)
        {
            if (routes[^1].Count + group.Count > MaxRules)
                routes.Add([]);
            routes[^1].AddRange(group);
        }

        foreach (var rules in routes.Where(rules => rules.Count > 0))
            output.AddRoute(ingress, suffix, SpecOf(server, parents, rules));
    }
}
