using System.CommandLine;

namespace Konsul.Mesh.Cli.Commands.Service;

internal static class ServiceCommands
{
    public static Command Create(CliEnvironment environment) => new("service", "Register and inspect services")
    {
        ServiceRegisterCommand.Create(environment),
        ServiceDeregisterCommand.Create(environment),
        ServiceHeartbeatCommand.Create(environment),
        ServiceListCommand.Create(environment),
        ServiceGetCommand.Create(environment),
    };
}
