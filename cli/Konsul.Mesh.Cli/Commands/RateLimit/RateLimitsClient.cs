using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Contracts.Routes;

namespace Konsul.Mesh.Cli.Commands.RateLimit;

/// <summary>Reads the <c>/ratelimits</c> pages of proxies, through the servers or from the proxies' admin endpoints.</summary>
internal static class RateLimitsClient
{
    public static readonly Argument<string?> Service = new("service")
    {
        Arity = ArgumentArity.ZeroOrOne,
        Description = "[NAMESPACE/]NAME of the service or gateway whose proxies to ask [default: all]",
    };

    public static readonly Option<string[]> AdminAddresses = new("--admin-addr")
    {
        Description = "Address of a proxy's admin endpoint, to ask instead of the servers (repeatable)",
        HelpName = "HOST:PORT",
    };

    public static async Task<List<(string Proxy, JsonObject Page)>> GetAsync(Invocation run)
    {
        if (run.Value(AdminAddresses) is not [_, ..] addresses)
            return await GetFromServersAsync(run);
        if (run.Value(Service) is not null)
            throw new CliException(CliExit.Usage, "a service cannot be combined with --admin-addr");

        var pages = new List<(string, JsonObject)>();
        foreach (var address in addresses)
        {
            using var admin = Client(run, address);
            pages.Add((address, Must(address, await admin.GetAsync("/ratelimits", run.Cancellation)).Object()));
        }

        return pages;
    }

    public static HttpApi Client(Invocation run, string address) =>
        new([Settings.AddressOf(address)], run.Settings with { Token = null }, run.Environment);

    private static async Task<List<(string Proxy, JsonObject Page)>> GetFromServersAsync(Invocation run)
    {
        var query = run.Value(Service) is { } service ? $"?service={Uri.EscapeDataString(service)}" : "";
        var response = await run.Api.GetAsync(ProxyRoutes.RateLimits.Path + query, run.Cancellation);
        if (!response.IsFound)
            throw new CliException(CliExit.Failed, "the servers cannot ask proxies about rate limits; upgrade them, or use --admin-addr");

        var pages = new List<(string, JsonObject)>();
        foreach (var proxy in response.Array().OfType<JsonObject>())
        {
            var name = $"{proxy.Text("Node")}/{proxy.Text("ProxyID")}";
            proxy.Remove("Node");
            proxy.Remove("ProxyID");
            pages.Add((name, InCamelCase(proxy)!.AsObject()));
        }

        return pages;
    }

    /// <summary>The spelling of the admin page, so that the output is the same from both sources.</summary>
    private static JsonNode? InCamelCase(JsonNode? node) => node switch
    {
        JsonObject members => new JsonObject(
            members.Select(member => KeyValuePair.Create(JsonNamingPolicy.CamelCase.ConvertName(member.Key), InCamelCase(member.Value)))),
        JsonArray items => new JsonArray([.. items.Select(InCamelCase)]),
        _ => node?.DeepClone(),
    };

    private static ApiResponse Must(string address, ApiResponse response) => response.IsFound
        ? response
        : throw new CliException(
            CliExit.Failed, $"{address} does not serve /ratelimits; check that --admin-addr points to konsul-proxy's admin endpoint");
}
