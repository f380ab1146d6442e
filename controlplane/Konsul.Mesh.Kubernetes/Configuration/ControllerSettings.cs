using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;

namespace Konsul.Mesh.Kubernetes.Configuration;

/// <summary>The validated options of konsul-controller.</summary>
internal sealed record ControllerSettings
{
    public required Uri Server { get; init; }

    public string? CaCertFile { get; init; }

    /// <summary>Null when ACLs are off.</summary>
    public string? TokenFile { get; init; }

    /// <summary>The namespace of the release.</summary>
    public required string Namespace { get; init; }

    public string? Kubeconfig { get; init; }

    public string? InjectorConfigFile { get; init; }

    public bool RunsGateways { get; init; }

    public required HostPort HealthAddress { get; init; }

    public required HostPort WebhookAddress { get; init; }

    public static ControllerSettings From(OptionValues values) => new()
    {
        Server = new Uri(values.TextOrNull("server") ?? throw new StartupException(ExitCode.Usage, "--server is required")),
        CaCertFile = ExistingFile(values, "ca-cert"),
        TokenFile = ExistingFile(values, "token-file"),
        Namespace = values.Text("namespace"),
        Kubeconfig = ExistingFile(values, "kubeconfig"),
        InjectorConfigFile = ExistingFile(values, "injector-config"),
        RunsGateways = values.Flag("gateway-api"),
        HealthAddress = values.HostPort("health-addr"),
        WebhookAddress = values.HostPort("webhook-addr"),
    };

    private static string? ExistingFile(OptionValues values, string option) => values.TextOrNull(option) switch
    {
        { } path when !File.Exists(path) => throw new StartupException(ExitCode.BadFile, $"--{option}: {path} does not exist"),
        var path => path,
    };
}
