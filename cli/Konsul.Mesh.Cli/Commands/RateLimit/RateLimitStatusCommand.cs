using System.CommandLine;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.RateLimit;

/// <summary>Shows each proxy's rate limit counters and Redis status.</summary>
internal static class RateLimitStatusCommand
{
    public static Command Create(CliEnvironment environment) =>
        new Command("status", "Show each proxy's rate limit counters and Redis status")
        {
            RateLimitsClient.Service, RateLimitsClient.AdminAddresses,
        }.Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var pages = await RateLimitsClient.GetAsync(run);
        var rows = pages.SelectMany(p => p.Page.Items("limits").DefaultIfEmpty().Select(l => Row(p.Proxy, p.Page, l))).ToList();
        return new CommandResult
        {
            Data = new JsonArray([.. pages.Select(p => new JsonObject { ["proxy"] = p.Proxy, ["status"] = p.Page.DeepClone() })]),
            Table = TableView.Of(
                ["PROXY", "REDIS", "SERVICE", "LIMIT", "MODE", "PER SECOND", "BURST", "SHARED BY", "ALLOWED", "LIMITED", "KEYS+", "DELAYED+", "OVER+", "WITHOUT REDIS+"], rows),
            Names = [.. pages.SelectMany(p => p.Page.Items("limits").Select(l => $"{l.Text("service")}/{l.Text("limit")}")).Distinct(StringComparer.Ordinal)],
        };
    }

    private static string[] Row(string proxy, JsonObject page, JsonNode? limit)
    {
        var redis = page.Text("redis") switch { "up" => $"up, {page.Text("redisMilliseconds")} ms", var other => other };
        return
        [
            proxy, redis, limit.Text("service"), limit.Text("limit"), limit.Text("mode"), limit.Text("perSecond"), limit.Text("burst"), limit.Text("instances"),
            limit.Text("allowed"), limit.Text("limited"), limit.Text("keys"), limit.Text("delayed"), limit.Text("over"), limit.Text("fallbacks"),
        ];
    }
}
