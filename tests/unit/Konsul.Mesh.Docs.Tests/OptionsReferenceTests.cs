using System.Reflection;
using Konsul.Mesh.Hosting.Options;
using static Konsul.Mesh.Docs.Tests.ReferencePage;

namespace Konsul.Mesh.Docs.Tests;

public sealed class OptionsReferenceTests
{
    private const string Introduction = """
        # Options

        Each option of the server, the proxy and the controller is a flag, an environment variable and a key in the YAML file named by
        `--config`. A flag overrides a variable, and a variable overrides the file. The file is UTF-8, or UTF-16 with a byte order mark.

        - Durations use Go's syntax: `100ms`, `30s`, `1m30s`.
        - Lists are comma-separated. A list flag can be repeated, and the file also accepts a YAML sequence.
        - A boolean flag alone means `true`; `--flag false` or `--flag=false` turns it off.
        - An empty variable or key counts as unset. For options that guard access, such as `--acl-enabled` and `--ca-cert`, it is an error.
        - An unknown `KONSUL_` variable logs a warning; an unknown flag or key is an error.
        - A flag in the Aliases column is a former name, and its variable and key still work too. The current variable takes precedence
          over any alias.

        `konsul-server agent --help` and `konsul-server recover --help` describe those two commands.
        """;

    [Fact]
    public void OptionsPage_MatchesTheSchemas()
    {
        var server = SchemaOf("konsul-server", "ServerOptions");
        var proxy = SchemaOf("Konsul.Mesh.Proxy.Sidecar", "ProxySchema");
        var agent = SchemaOf("Konsul.Mesh.Proxy.NodeAgent", "AgentSchema");
        var controller = SchemaOf("konsul-controller", "ControllerOptions");
        var cni = SchemaOf("konsul-controller", "CniOptions");
        var secrets = SchemaOf("konsul-controller", "SecretsOptions");

        AssertCurrent("options.md",
        [
            Introduction,
            .. Section(server.Program, server.Summary, server.Common),
            .. Section(proxy.Program, "These options apply to every command but agent.", proxy.Common),
            .. proxy.Verbs.Where(verb => verb.Name != "agent")
                .SelectMany(verb => Section($"{proxy.Program} {verb.Name}", verb.Help, verb.Options)),
            .. Section(agent.Program, agent.Summary, agent.Common),
            .. Section(controller.Program, controller.Summary, controller.Common),
            .. Section(cni.Program, cni.Summary, cni.Common),
            .. Section(secrets.Program, secrets.Summary, secrets.Common),
        ]);
    }

    /// <summary>The schema classes are internal to their programs.</summary>
    private static OptionSchema SchemaOf(string assembly, string type) => (OptionSchema)Assembly.Load(assembly).GetTypes()
        .Single(t => t.Name == type).GetMethods().Single(m => m.ReturnType == typeof(OptionSchema) && m.GetParameters().Length == 0)
        .Invoke(null, null)!;

    private static string[] Section(string title, string summary, IEnumerable<OptionSpec> options) =>
    [
        $"## {title}",
        Prose(summary.TrimEnd('.') + "."),
        Table(["Flag", "Variable", "YAML key", "Aliases", "Default", "Description"], options.Select(Row)),
    ];

    private static string[] Row(OptionSpec option) =>
    [
        Code(HelpText.Usage(option)),
        Code(option.EnvironmentName),
        option.Name == CommonOptions.Config ? "" : Code(option.Key),
        Code([.. option.Aliases.Select(alias => "--" + alias), .. option.EnvironmentAliases.Where(v => v != option.EnvironmentName)]),
        option.Default is { Length: > 0 } value ? Code(value) : "",
        Prose(option.Help),
    ];
}
