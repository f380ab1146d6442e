using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Kubernetes.Configuration;
using Konsul.Mesh.Proxy.NodeAgent.Configuration;
using Konsul.Mesh.Proxy.Sidecar.Options;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Startup;

namespace Konsul.Mesh.Docs.Tests.Names;

/// <summary>The flags, variables and YAML keys in the option schemas, with their aliases.</summary>
internal static class OptionNames
{
    public static IEnumerable<string> All()
    {
        var proxy = ProxySchema.Create();
        OptionSchema[] withoutVerbs =
        [
            ServerOptions.Schema, RecoverCommand.Schema, AgentSchema.Create(), ControllerOptions.Schema, CniOptions.Schema,
            SecretsOptions.Schema,
        ];

        // The verb "agent" only leads to the agent's own schema.
        var proxyVerbs = proxy.Verbs.Select(verb => verb.Name).Where(verb => verb != "agent");
        return withoutVerbs.SelectMany(schema => Of(schema.Program, schema.Common))
            .Concat(proxyVerbs.SelectMany(verb => Of($"{proxy.Program} {verb}", proxy.OptionsOf(verb))));
    }

    private static IEnumerable<string> Of(string command, IReadOnlyList<OptionSpec> options) =>
    [
        .. options.SelectMany(option => option.Names).Select(name => $"flag {command} --{name}"),
        .. options.SelectMany(option => option.Variables).Select(name => $"variable {command} {name}"),
        .. options.Where(option => option.Name != CommonOptions.Config).SelectMany(option => option.Keys)
            .Select(name => $"key {command} {name}"),
    ];
}
