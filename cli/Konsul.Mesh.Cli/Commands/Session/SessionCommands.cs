using System.CommandLine;

namespace Konsul.Mesh.Cli.Commands.Session;

internal static class SessionCommands
{
    internal static readonly Argument<string> Id = new("id") { Description = "Session ID" };

    public static Command Create(CliEnvironment environment) => new("session", "Manage sessions for distributed locks")
    {
        SessionListCommand.Create(environment),
        SessionCreateCommand.Create(environment),
        SessionDestroyCommand.Create(environment),
        SessionRenewCommand.Create(environment),
    };

    internal static string IdOf(Invocation run) => run.Required(Id) is { Length: > 0 } id
        ? id
        : throw new CliException(CliExit.Usage, "the session ID must not be empty");
}
