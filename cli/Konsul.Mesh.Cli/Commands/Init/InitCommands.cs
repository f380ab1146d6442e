using System.CommandLine;

namespace Konsul.Mesh.Cli.Commands.Init;

/// <summary>Writes the files that the systemd units read from /etc/konsul, with secure defaults.</summary>
internal static class InitCommands
{
    /// <summary>The servers' port for proxies, which also serves the HTTP API over TLS.</summary>
    public const int GrpcPort = 8503;

    public static readonly Option<string> OutDir = new("--out-dir")
    {
        Description = "Directory for the files, some of which hold secrets",
        HelpName = "DIR",
        Required = true,
    };

    public static Command Create(CliEnvironment environment) => new("init", "Write the configuration of the mesh's programs on VMs")
    {
        InitClusterCommand.Create(environment),
        InitSidecarCommand.Create(environment),
        InitGatewayCommand.Create(environment),
        InitPrometheusCommand.Create(environment),
        InitTokenCommand.Create(environment),
    };

    /// <summary>Whether the text is HOST:PORT, with brackets around an IPv6 address.</summary>
    public static bool IsAddress(string text, bool needsPort) =>
        text.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_' or ':' or '[' or ']')
        && Uri.TryCreate($"tcp://{text}", UriKind.Absolute, out var address)
        && address.Host.Length > 0
        && (address.Port > 0 || (!needsPort && address.Port < 0));
}
