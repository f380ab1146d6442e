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

    /// <param name="ceiling">Null if the process has no memory limit.</param>
    public static Task<int> RunAsync(ProcessEnvironment environment, MemoryCeiling? ceiling = null)
    {
        var arguments = environment.Arguments.Skip(environment.Arguments is [ProxyExecutable.AgentVerb, ..] ? 1 : 0);
        var (native, consul) = ConsulClientConfig.Split(arguments);
        var variables = environment.Variables.Where(variable => variable.Key != ModeVariable).ToDictionary();
        var own = environment with { Arguments = native, Variables = variables };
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
                return await agent.RunAsync(ceiling);
            },
            instanceId: options => options.Node);
    }

    /// <summary>Logging is set up from the native options alone, so Consul's log settings are added to them.</summary>
    private static IReadOnlyList<string> WithLogOptions(ProcessEnvironment environment, List<string> consul)
    {
        try
        {
            var options = AgentSchema.Create().Parse(environment).Values is { } values ? new AgentOptions(values, consul) : null;
            string[] level = options?.LogLevel is { } name ? [$"--log-level={(name == "err" ? "error" : name)}"] : [];
            return [.. environment.Arguments, .. level, .. options?.LogsJson == true ? ["--log-format=json"] : Array.Empty<string>()];
        }
        catch (StartupException)
        {
            // The second reading reports it.
            return environment.Arguments;
        }
    }
}
