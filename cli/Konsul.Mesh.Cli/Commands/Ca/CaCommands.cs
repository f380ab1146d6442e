using System.CommandLine;

namespace Konsul.Mesh.Cli.Commands.Ca;

internal static class CaCommands
{
    public static Command Create(CliEnvironment environment) => new("ca", "Manage the certificate authority")
    {
        CaStatusCommand.Create(environment),
        CaRootsCommand.Create(environment),
        CaRotateCommand.Create(environment),
        CaImportCommand.Create(environment),
        CaKekCommands.Create(environment),
    };
}
