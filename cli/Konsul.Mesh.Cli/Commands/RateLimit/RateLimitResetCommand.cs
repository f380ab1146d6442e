using System.CommandLine;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Model;

namespace Konsul.Mesh.Cli.Commands.RateLimit;

/// <summary>Resets rate limit counters.</summary>
internal static class RateLimitResetCommand
{
    private static readonly Argument<string> Service = new("service") { Description = "Name of the service" };
    private static readonly Argument<string?> Limit = new("limit")
    {
        Arity = ArgumentArity.ZeroOrOne,
        Description = "Name of the rate limit [default: all]",
    };

    private static readonly Option<string[]> AdminAddresses = new("--admin-addr")
    {
        Description = "Address of a proxy's admin endpoint (repeatable)",
        HelpName = "HOST:PORT",
        DefaultValueFactory = _ => ["127.0.0.1:9090"],
    };

    public static Command Create(CliEnvironment environment) =>
        new Command("reset", "Reset rate limit counters on the given proxies and in Redis")
        {
            Service, Limit, AdminAddresses,
        }.Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var (service, limit) = (QualifiedName.Resolve(run.Settings.Namespace ?? "", run.Required(Service)), run.Value(Limit));
        var query = $"/ratelimits/reset?service={Uri.EscapeDataString(service)}{(limit is null ? "" : $"&limit={Uri.EscapeDataString(limit)}")}";
        foreach (var address in run.Value(AdminAddresses)!)
        {
            using var admin = RateLimitsClient.Client(run, address);
            if (!(await admin.PostAsync(query, run.Cancellation)).IsFound)
            {
                throw new CliException(
                    CliExit.Failed, $"{address} has no rate limit {(limit is null ? "" : $"{limit} ")}for service {service}");
            }
        }

        var name = limit is null ? service : $"{service}/{limit}";
        return new CommandResult { Names = [name], Message = $"Reset {name}." };
    }
}
