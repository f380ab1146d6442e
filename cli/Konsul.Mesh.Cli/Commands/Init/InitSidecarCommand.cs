using System.CommandLine;
using System.Net;
using System.Text.RegularExpressions;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Model;

namespace Konsul.Mesh.Cli.Commands.Init;

/// <summary>The sidecar gets the servers that this command uses, the roots that verify them, and a token for its service alone.</summary>
internal static partial class InitSidecarCommand
{
    private const int FirstUnprivilegedPort = 1024;

    /// <summary>The defaults of a sidecar's agent API, admin API and outbound listener.</summary>
    private static readonly int[] SidecarPorts = [8502, 9090, 15001];

    private static readonly Argument<string> Service = new("service") { Description = "[NAMESPACE/]NAME of the app in the mesh" };

    private static readonly Option<int?> Port = new("--service-port") { Description = "Local port of the app", HelpName = "PORT" };

    private static readonly Option<bool> NoPort = new("--no-port") { Description = "The app listens on no port, and only calls others" };

    private static readonly Option<string?> AppUser = new("--app-user")
    {
        Description = "Unix user of the app, who alone may then call through the sidecar",
        HelpName = "USER",
    };

    private static readonly Option<bool> TrustHost = new("--trust-host")
    {
        Description = "Instead let every program on the app's host call as this service",
    };

    private static readonly Option<string[]> Upstreams = new("--upstream")
    {
        Description = "Service that the app calls, and the local port that exposes it; may be repeated",
        HelpName = "NAME:LOCAL_PORT",
    };

    public static Command Create(CliEnvironment environment) =>
        new Command("sidecar", "Create a token for a service, and write the files for its sidecar")
    {
        Service, Port, NoPort, AppUser, TrustHost, Upstreams, InitCommands.OutDir,
    }.Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var upstreams = run.Value(Upstreams) ?? [];
        if ((FindMistake(run, upstreams) ?? MeshAccess.FindMistake(run.Settings) ?? FindMistakenUser(run)) is { } mistake)
            throw new CliException(CliExit.Usage, TableView.Printable(mistake));
        var files = new ProxyFiles(run, "sidecar", run.Required(Service));
        var access = await MeshAccess.CreateAsync(run, $"The sidecars of {files.Service}", [files.Service], readsCatalog: false);
        string[] options =
        [
            run.Value(Port) is { } port ? $"service_port: {port}" : "# Without service_port, the service only calls others.",
            run.Value(AppUser) is { } user
                ? $"app_user: {GeneratedFiles.Quoted(user)}"
                : "# Without app_user, every program on the host can call as this service.",
            $"upstream: {GeneratedFiles.ListOf(upstreams)}",
        ];
        return files.Write(options, access);
    }

    private static string? FindMistake(Invocation run, string[] upstreams)
    {
        if (QualifiedName.Check(run.Required(Service)) is { } reason)
            return $"the service name {reason}";
        var appPort = run.Value(Port);
        if (appPort.HasValue == run.Value(NoPort))
            return "give either --service-port, or --no-port for an app that only calls others";
        if (appPort is { } given && !IsPort(given))
            return "--service-port must be from 1 to 65535";
        if (upstreams.FirstOrDefault(upstream => PortOf(upstream) is null) is { } invalid)
            return $"--upstream must be NAME:LOCAL_PORT, got \"{invalid}\"";

        HashSet<int?> taken = [appPort];
        foreach (var port in upstreams.Select(PortOf).OfType<int>())
        {
            if (!taken.Add(port))
                return $"the local port {port} is given twice";
            if (port < FirstUnprivilegedPort)
                return $"the sidecar's unit may not listen on port {port}; give the upstream one from {FirstUnprivilegedPort}";
            if (SidecarPorts.Contains(port))
                return $"the sidecar itself listens on port {port}; give the upstream another";
        }

        return null;
    }

    private static string? FindMistakenUser(Invocation run)
    {
        var user = run.Value(AppUser);
        if (user is not null == run.Value(TrustHost))
            return "give either --app-user with the app's Unix user, or --trust-host to let every program on its host call as this service";
        return user is null || UserName().IsMatch(user) ? null : $"--app-user must be a user's name or ID, got \"{user}\"";
    }

    /// <returns>Null if the upstream is malformed.</returns>
    private static int? PortOf(string upstream) =>
        int.TryParse(Upstream().Match(upstream).Groups["port"].ValueSpan, out var port) && IsPort(port) ? port : null;

    private static bool IsPort(int port) => port is > 0 and <= IPEndPoint.MaxPort;

    /// <summary>The name may have a namespace or a peer, and a datacenter may follow.</summary>
    [GeneratedRegex(@"^[A-Za-z0-9._/@-]+:(?<port>[0-9]+)(:[A-Za-z0-9_-]+)?\z")]
    private static partial Regex Upstream();

    /// <summary>A directory server's users may have a domain.</summary>
    [GeneratedRegex(@"^[\w][\w.@\\$-]*\z")]
    private static partial Regex UserName();
}
