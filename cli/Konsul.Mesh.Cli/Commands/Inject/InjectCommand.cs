using System.CommandLine;
using Konsul.Mesh.Cli.Manifests;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Cli.Commands.Inject;

/// <summary>Does to Kubernetes manifests what the injection webhook does to pods, without a cluster.</summary>
internal static class InjectCommand
{
    private const int MaxConfigBytes = 1024 * 1024;

    private static readonly InjectorConfig Defaults = new();
    private static readonly Argument<string[]> Paths = new("file")
    {
        Arity = ArgumentArity.OneOrMore,
        Description = "YAML or JSON manifests; - reads standard input",
    };

    private static readonly Option<string?> ConfigFile = Flag(
        "injector-config", "FILE", "The injector's settings, as in config.json of ConfigMap konsul-injector; other flags override them");
    private static readonly Option<string?> ProxyImage = Flag("proxy-image", "IMAGE", $"Sidecar image [default: {Defaults.ProxyImage}]");
    private static readonly Option<string?> InitImage = Flag(
        "init-image", "IMAGE", $"Init container image [default: {Defaults.InitImage}]");
    private static readonly Option<string?> PullPolicy = Flag(
        "image-pull-policy", "POLICY", $"Always, IfNotPresent or Never [default: {Defaults.ImagePullPolicy}]");
    private static readonly Option<string?> Server = Flag(
        "proxy-server", "HOST:PORT", $"Address at which sidecars reach the servers [default: {Defaults.Server}]");
    private static readonly Option<string?> AuthMethod = Flag(
        "auth-method", "NAME", $"Auth method that sidecars log in with; \"\" if ACLs are off [default: {Defaults.AuthMethod}]");
    private static readonly Option<string?> LogLevel = Flag(
        "proxy-log-level", "LEVEL", $"Sidecar log level [default: {Defaults.LogLevel}]");
    private static readonly Option<string[]> PullSecrets = new("--image-pull-secret")
    {
        Description = "Secret for pulling the images (repeatable)",
        HelpName = "NAME",
    };

    private static readonly Option<bool> ExplicitUpstreams = new("--explicit-upstreams")
    {
        Description = "Do not capture traffic by default; for Pod Security baseline and restricted without the CNI plugin",
    };

    private static readonly Option<bool> Cni = new("--cni")
    {
        Description = "Leave the capture to the CNI plugin, and add no init container",
    };

    public static Command Create(CliEnvironment environment) =>
        new Command("inject", "Add the sidecar to the workloads in Kubernetes manifests and print the result")
        {
            Paths, ConfigFile, ProxyImage, InitImage, PullPolicy, PullSecrets, Server, AuthMethod, LogLevel, ExplicitUpstreams, Cni,
        }.Runs(environment, RunAsync);

    private static Task<CommandResult> RunAsync(Invocation run)
    {
        if (run.Settings.Format is OutputFormat.Name)
            throw new CliException(CliExit.Usage, "--output must be yaml or json");
        var config = ConfigOf(run);
        var documents = ManifestFiles.Read(run.Value(Paths)!, run.Environment);
        var count = new ManifestInjector(
            documents,
            config,
            run.Settings.Namespace ?? Names.DefaultNamespace,
            line => Renderer.WriteMessage(run.Environment.Error, $"konsulctl: {line}\n")).Run();
        Renderer.WriteText(
            run.Environment.Out,
            run.Settings.Format is OutputFormat.Json
                ? ManifestDocument.ToJson(documents)
                : ManifestDocument.Join(documents, run.Settings.Format is OutputFormat.Yaml));
        return Task.FromResult(new CommandResult { Message = $"Injected {count} {(count == 1 ? "workload" : "workloads")}." });
    }

    private static InjectorConfig ConfigOf(Invocation run)
    {
        var config = run.Value(ConfigFile) is { } path ? ManifestFiles.Open(path, ParseConfig) : Defaults;
        try
        {
            return (config with
            {
                ProxyImage = run.Value(ProxyImage) ?? config.ProxyImage,
                InitImage = run.Value(InitImage) ?? config.InitImage,
                ImagePullPolicy = run.Value(PullPolicy) ?? config.ImagePullPolicy,
                ImagePullSecrets = run.Value(PullSecrets) is { Length: > 0 } secrets ? secrets : config.ImagePullSecrets,
                Server = run.Value(Server) ?? config.Server,
                AuthMethod = run.Value(AuthMethod) ?? config.AuthMethod,
                LogLevel = run.Value(LogLevel) ?? config.LogLevel,
                TransparentProxy = config.TransparentProxy && !run.Value(ExplicitUpstreams),
                Cni = config.Cni || run.Value(Cni),
            }).Validate();
        }
        catch (InjectionException e)
        {
            throw new CliException(CliExit.Usage, e.Message);
        }

        static InjectorConfig ParseConfig(Stream stream)
        {
            try
            {
                return InjectorConfig.Parse(ConfigText.Read(stream, MaxConfigBytes) ?? throw new IOException("it is larger than 1 MiB"));
            }
            catch (ConfigFileException e)
            {
                throw new IOException(e.Message, e);
            }
        }
    }

    private static Option<string?> Flag(string name, string placeholder, string description) =>
        new($"--{name}") { Description = description, HelpName = placeholder };
}
