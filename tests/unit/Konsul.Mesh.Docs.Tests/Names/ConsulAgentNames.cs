using System.Collections;
using Konsul.Mesh.Api.ConsulAgent;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Server.ConsulAgent;

namespace Konsul.Mesh.Docs.Tests.Names;

/// <summary>The flags and configuration keys of Consul's agent that <c>konsul-server agent</c> accepts.</summary>
internal static class ConsulAgentNames
{
    /// <summary>The parser knows these without a table.</summary>
    private static readonly string[] SourceFlags = ["config-file", "config-dir", "config-format", "hcl"];

    public static IEnumerable<string> All() =>
    [
        .. Flags().Select(name => $"flag consul-agent -{name}"),
        .. Keys().SelectMany(WithItsBlocks).Select(name => $"key consul-agent {name}"),
    ];

    private static IEnumerable<string> Flags()
    {
        var table = Private.StaticField<IDictionary>(typeof(AgentFlags), "Known");
        return table.Keys.Cast<string>().Concat(SourceFlags.Where(IsAccepted));
    }

    private static bool IsAccepted(string flag)
    {
        try
        {
            return AgentFlags.Read([$"-{flag}=value"]).Sources.Count == 1;
        }
        catch (StartupException)
        {
            return false;
        }
    }

    /// <summary>A key is accepted if a translator reads it, if it is harmless, or if it is a former name.</summary>
    private static IEnumerable<string> Keys()
    {
        var (flags, _, _) = AgentFlags.Read(["-server", "-bootstrap", "-data-dir=data", "-node=node", "-bind=127.0.0.1"]);
        var config = new AgentConfig(flags, new Dictionary<string, string>());
        AgentTranslator.Translate(config);
        DeclaredTranslator.Translate(config);
        InitialStateTranslator.Translate(config, []);

        var deprecated = typeof(AgentFlags).Assembly.GetType($"{typeof(AgentFlags).Namespace}.DeprecatedKeys", throwOnError: true)!;
        var formerNames = (IEnumerable<string>)deprecated.GetProperty("Names")!.GetValue(null)!;
        return [.. config.Used, .. Private.StaticField<HashSet<string>>(typeof(UnusedKeys), "Harmless"), .. formerNames];
    }

    /// <summary>So that a block which was ignored as a whole still counts once its keys are read one by one.</summary>
    private static IEnumerable<string> WithItsBlocks(string key)
    {
        var steps = key.Split('.');
        return Enumerable.Range(1, steps.Length).Select(length => string.Join('.', steps[..length]));
    }
}
