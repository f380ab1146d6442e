using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.RateLimit;

/// <summary>Shows the most rate-limited keys across the queried proxies.</summary>
internal static class RateLimitTopCommand
{
    public static Command Create(CliEnvironment environment) =>
        new Command("top", "Show the keys that are currently rate limited the most")
        {
            RateLimitsClient.Service, RateLimitsClient.AdminAddresses,
        }.Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var top = (await RateLimitsClient.GetAsync(run))
            .SelectMany(p => p.Page.Items("limits"))
            .SelectMany(l => l.Items("top").Select(t => (
                Service: l.Text("service"), Limit: l.Text("limit"), Key: string.Join(", ", t.Items("key").Select(k => k.ToString())),
                Refused: long.Parse(t.Text("refused"), CultureInfo.InvariantCulture))))
            .GroupBy(t => (t.Service, t.Limit, t.Key))
            .Select(g => (g.Key.Service, g.Key.Limit, g.Key.Key, Refused: g.Sum(t => t.Refused)))
            .OrderByDescending(t => t.Refused).ToList();
        return new CommandResult
        {
            Data = new JsonArray([.. top.Select(t => new JsonObject { ["Service"] = t.Service, ["Limit"] = t.Limit, ["Key"] = t.Key, ["Refused"] = t.Refused })]),
            Table = TableView.Of(["SERVICE", "LIMIT", "KEY", "REFUSED"], top.Select(t => new[] { t.Service, t.Limit, t.Key, t.Refused.ToString(CultureInfo.InvariantCulture) })),
            Names = [.. top.Select(t => t.Key)],
        };
    }
}
