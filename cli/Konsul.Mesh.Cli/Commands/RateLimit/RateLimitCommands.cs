using System.CommandLine;

namespace Konsul.Mesh.Cli.Commands.RateLimit;

internal static class RateLimitCommands
{
    public static Command Create(CliEnvironment environment) => new("ratelimit", "Inspect and reset rate limits")
    {
        RateLimitListCommand.Create(environment),
        RateLimitStatusCommand.Create(environment),
        RateLimitTopCommand.Create(environment),
        RateLimitResetCommand.Create(environment),
    };
}
