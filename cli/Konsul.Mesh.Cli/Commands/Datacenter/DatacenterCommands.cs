using System.CommandLine;

namespace Konsul.Mesh.Cli.Commands.Datacenter;

internal static class DatacenterCommands
{
    public static Command Create(CliEnvironment environment) =>
        new("datacenter", "Inspect federated datacenters") { DatacenterListCommand.Create(environment) };
}
