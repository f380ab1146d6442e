using System.CommandLine;
using System.Globalization;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Model;

namespace Konsul.Mesh.Cli.Commands.Rollout;

internal static class RolloutStartCommand
{
    private static readonly Argument<string> Service = new("service") { Description = "[NAMESPACE/]SERVICE" };
    private static readonly Option<string> Canary = new("--canary")
    {
        Description = "Subset of the service's resolver to shift traffic to",
        HelpName = "SUBSET",
        Required = true,
    };

    private static readonly Option<string?> Stable = new("--stable")
    {
        Description = "Subset to compare it with [default: the one that has all traffic]",
        HelpName = "SUBSET",
    };

    private static readonly Option<string?> Steps = new("--steps")
    {
        Description = "The canary's share of traffic in each step; 100 is appended [default: 10,25,50]",
        HelpName = "PERCENT,...",
    };

    public static Command Create(CliEnvironment environment) =>
        new Command("start", "Shift traffic to a canary in steps; exit 1 if it is reverted, 2 if inconclusive")
    {
        Service, Canary, Stable, Steps, RolloutOptions.Duration, RolloutOptions.Detach, RolloutOptions.DryRun, RevisionName.Option,
    }.Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var request = RolloutOptions.Request(run);
        request.Canary = new()
        {
            Service = QualifiedName.Resolve(run.Settings.Namespace ?? "", run.Required(Service)),
            Canary = run.Value(Canary)!,
            Stable = run.Value(Stable),
            Steps = run.Value(Steps) is { } steps ? StepsOf(steps) : null,
        };

        // A wrong address must fail at once, and the start would retry it.
        await run.Api.GetAsync("/v1/status/leader", run.Cancellation);
        return await new RolloutWatcher(run).StartAsync(request);
    }

    private static List<int> StepsOf(string text)
    {
        var steps = new List<int>();
        var previous = 0;
        foreach (var word in text.Split(',', StringSplitOptions.TrimEntries))
        {
            if (!int.TryParse(word.TrimEnd('%'), CultureInfo.InvariantCulture, out var step) || step <= previous || step > 100)
                throw new CliException(CliExit.Usage, $"--steps must be rising whole percentages such as 10,25,50, got \"{text}\"");
            steps.Add(step);
            previous = step;
        }

        return steps;
    }
}
