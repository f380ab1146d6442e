using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Net;
using Konsul.Mesh.Server.Startup;

namespace Konsul.Mesh.Server.ConsulAgent;

/// <summary>
/// <c>konsul-server agent ...</c>: takes the command line and the files of <c>consul agent</c>, so that scripts and test suites that start one can start this
/// server in its place.
/// </summary>
internal static class AgentCommand
{
    public const string Verb = "agent";

    private const string Help = """
        Usage: konsul-server agent [options]

          Accepts the flags of `consul agent`: -dev, -server, -bootstrap, -bootstrap-expect, -node, -datacenter, -bind, -advertise,
          -client, -data-dir, -http-port, -https-port, -dns-port, -grpc-tls-port, -server-port, -retry-join, -config-file, -config-dir,
          -hcl, -log-level, -log-file, -pid-file, -node-meta, -enable-script-checks and others, and its JSON or HCL configuration files.
          -join-token sets the secret that servers share to join each other. -insecure-no-acl serves other hosts although ACLs do not
          deny by default. Harmless settings without an effect are listed at startup; any other unsupported setting is an error. For
          the native options, run konsul-server --help.

        """;

    public static async Task<int> RunAsync(ProcessEnvironment environment)
    {
        try
        {
            if (Read(environment) is not { } start)
            {
                environment.WriteOut(Help);
                return ExitCode.Ok;
            }

            var again = environment with { Arguments = start.Options, ReadArguments = () => (start = Read(environment)!).Options };
            return await RunAsync(again, start.LogFile, () => start.Declared);
        }
        catch (StartupException e)
        {
            environment.WriteErrorLine($"konsul-server agent: {e.Message}");
            return e.ExitCode;
        }
    }

    /// <summary>Reports what has no effect, at startup and on each reload. Null for --help.</summary>
    private static AgentStart? Read(ProcessEnvironment environment)
    {
        if (AgentStart.Read([.. environment.Arguments.Skip(1)]) is not { } start)
            return null;
        if (start.Ignored.Count > 0)
            environment.WriteErrorLine($"konsul-server agent: ignoring unsupported options: {string.Join(", ", start.Ignored)}");
        foreach (var file in start.Skipped)
            environment.WriteErrorLine($"konsul-server agent: skipping {file}: not a .hcl or .json file");
        return start;
    }

    private static async Task<int> RunAsync(ProcessEnvironment environment, string? logFile, Func<StaticDefinitions> declared)
    {
        if (logFile is null)
            return await ServerProgram.RunAsync(environment, declared);
        var file = Open(logFile);
        await using (file)
            return await ServerProgram.RunAsync(environment with { Error = file }, declared);
    }

    private static AppendStream Open(string path)
    {
        try
        {
            // A folder gets a file of the usual name, as in Consul.
            var file = Directory.Exists(path) || path.EndsWith('/') ? Path.Combine(path, "consul.log") : path;
            return AppendStream.Open(file);
        }
        catch (IOException e)
        {
            throw new StartupException(ExitCode.Usage, $"cannot write the log file {path}: {e.Message.TrimEnd('.')}", e);
        }
    }
}
