using System.CommandLine;

namespace Konsul.Mesh.Cli.Commands.Connect;

internal static class ConnectCommands
{
    public static Command Create(CliEnvironment environment) => new("connect", "Set up transparent proxying on this host")
    {
        RedirectTrafficCommand.Create(environment),
    };
}
