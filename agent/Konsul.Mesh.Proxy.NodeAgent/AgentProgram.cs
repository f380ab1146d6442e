using Konsul.Mesh.Hosting;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.NodeAgent.Configuration;

namespace Konsul.Mesh.Proxy.NodeAgent;

/// <summary>The entry point of <c>konsul-proxy agent</c>.</summary>
internal static class AgentProgram
{
    private const string ModeVariable = "KONSUL_AGENT_MODE";

    /// <summary>A container may select the agent with a variable instead of the command.</summary>
    public static bool IsWanted(ProcessEnvironment environment) => environment.Arguments is [ProxyExecutable.AgentVerb, ..]
        || (environment.Arguments is [] or [['-', ..], ..]
            && string.Equals(environment.Variables.GetValueOrDefault(ModeVariable), "true", StringComparison.OrdinalIgnoreCase));

    /// <returns>Null if the agent would use a temporary directory, or its options are invalid.</returns>
    public static string? DirectoryOf(ProcessEnvironment environment)
    {
        var (own, consul) = Split(environment);
        return TryReadOptions(own, consul)?.Directory;
    }

    /// <param name="ceiling">Null if the process has no memory limit.</param>
    /// <param name="warning">From before there was a log.</param>
    public static Task<int> RunAsync(ProcessEnvironment environment, MemoryCeiling? ceiling = null, string? warning = null)
    {
        var (own, consul) = Split(environment);
        return ProgramRunner.RunAsync(
            AgentSchema.Create(),
            own with { Arguments = WithLogOptions(own, consul), ReadArguments = () => WithLogOptions(own, consul) },
            values => Platform.IsLinux
                ? new AgentOptions(values, consul)
                : throw new StartupException(ExitCode.Usage, $"the node agent is not supported on {Platform.Name}"),
            async (context, options) =>
            {
                using var directory = new AgentDirectory(options.Directory);
                await using var agent = new NodeAgentHost(context, options, directory.Path, values => new AgentOptions(values, consul));
                return await agent.RunAsync(ceiling, warning);
            },
            instanceId: options => options.Node);
    }

    /// <summary>Separates Consul's flags from the agent's own.</summary>
    private static (ProcessEnvironment Own, List<string> Consul) Split(ProcessEnvironment environment)
    {
        var arguments = environment.Arguments.Skip(environment.Arguments is [ProxyExecutable.AgentVerb, ..] ? 1 : 0);
        var (native, consul) = ConsulClientConfig.Split(arguments);
        var variables = environment.Variables.Where(variable => variable.Key != ModeVariable).ToDictionary();
        return (environment with { Arguments = native, Variables = variables }, consul);
    }

    /// <summary>Logging is set up from the native options alone, so Consul's log settings are added to them.</summary>
    private static IReadOnlyList<string> WithLogOptions(ProcessEnvironment environment, List<string> consul)
    {
        var options = TryReadOptions(environment, consul);
        string[] level = options?.LogLevel is { } name ? [$"--log-level={(name == "err" ? "error" : name)}"] : [];
        return [.. environment.Arguments, .. level, .. options?.LogsJson == true ? ["--log-format=json"] : Array.Empty<string>()];
    }

    private static AgentOptions? TryReadOptions(ProcessEnvironment environment, List<string> consul)
    {
        try
        {
            return AgentSchema.Create().Parse(environment).Values is { } values ? new AgentOptions(values, consul) : null;
        }
        catch (StartupException)
        {
            // The last reading reports it.
            return null;
        }
    }
}
