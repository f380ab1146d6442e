using System.CommandLine;
using Konsul.Mesh.Contracts.Rollouts;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Cli.Commands.Rollout;

/// <summary>The options that guarded changes and canary releases share.</summary>
internal static class RolloutOptions
{
    public static readonly Option<bool> DryRun = new("--dry-run") { Description = "Show the changes without applying them" };
    public static readonly Option<bool> Detach = new("--detach") { Description = "Exit once the rollout has started" };
    public static readonly Option<string?> Duration = new("--duration")
    {
        Description = "How long the servers watch a guarded change or each step of a canary, up to 30m [default: 60s]",
        HelpName = "DURATION",
    };

    /// <summary>The client chooses the ID, so that repeating the request cannot start a second rollout.</summary>
    public static StartRolloutRequest Request(Invocation run)
    {
        var request = new StartRolloutRequest
        {
            Id = Guid.NewGuid().ToString("D"),
            RevisionName = run.Value(RevisionName.Option),
            Duration = run.Value(Duration),
        };
        if (request.Duration is { } text && !(GoDuration.TryParse(text, out var duration) && duration > TimeSpan.Zero))
            throw new CliException(CliExit.Usage, $"--duration must be a positive duration such as 90s or 5m, got \"{text}\"");
        return request;
    }
}
