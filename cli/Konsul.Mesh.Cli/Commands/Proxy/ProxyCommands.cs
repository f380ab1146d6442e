using System.CommandLine;

namespace Konsul.Mesh.Cli.Commands.Proxy;

internal static class ProxyCommands
{
    public static Command Create(CliEnvironment environment) => new("proxy", "Inspect proxies and their configuration")
    {
        ProxyStatusCommand.Create(environment),
        ProxyConfigCommand.Create(environment),
        ProxyDiffCommand.Create(environment),
        ProxyLogLevelCommand.Create(environment),
    };
}
