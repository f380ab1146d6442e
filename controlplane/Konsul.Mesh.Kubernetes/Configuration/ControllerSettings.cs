using System.Text.Json;
using k8s;
using k8s.Models;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;

namespace Konsul.Mesh.Kubernetes.Configuration;

/// <summary>The validated options of konsul-controller.</summary>
internal sealed record ControllerSettings
{
    public required IReadOnlyList<Uri> Servers { get; init; }

    public string? TlsServerName { get; init; }

    public string? CaCertFile { get; init; }

    /// <summary>Null when ACLs are off.</summary>
    public string? TokenFile { get; init; }

    /// <summary>The namespace of the release.</summary>
    public required string Namespace { get; init; }

    public string? Kubeconfig { get; init; }

    public string? InjectorConfigFile { get; init; }

    public string? InjectorConfigMap { get; init; }

    /// <summary>Null unless the servers are external.</summary>
    public string? KubernetesUrl { get; init; }

    public string? ReviewerDirectory { get; init; }

    public V1DaemonSet? AgentManifest { get; init; }

    public bool RunsPeering { get; init; }

    public bool RunsGateways { get; init; }

    public required HostPort HealthAddress { get; init; }

    public required HostPort WebhookAddress { get; init; }

    public static ControllerSettings From(OptionValues values) => new()
    {
        Servers = values.TextOrNull("server")?.Split(',').Select(url => new Uri(url)).ToList()
            ?? throw new StartupException(ExitCode.Usage, "--server is required"),
        TlsServerName = values.TextOrNull("tls-server-name"),
        CaCertFile = ExistingFile(values, "ca-cert"),
        TokenFile = ExistingFile(values, "token-file"),
        Namespace = values.Text("namespace"),
        Kubeconfig = ExistingFile(values, "kubeconfig"),
        InjectorConfigFile = ExistingFile(values, "injector-config"),
        InjectorConfigMap = values.TextOrNull("injector-config-map"),
        KubernetesUrl = values.TextOrNull("kubernetes-url"),
        ReviewerDirectory = ReadReviewerDirectory(values),
        AgentManifest = ExistingFile(values, "agent-manifest") is { } manifest ? ReadDaemonSet(manifest) : null,
        RunsPeering = values.Flag("peering"),
        RunsGateways = values.Flag("gateway-api"),
        HealthAddress = values.HostPort("health-addr"),
        WebhookAddress = values.HostPort("webhook-addr"),
    };

    private static string? ExistingFile(OptionValues values, string option) => values.TextOrNull(option) switch
    {
        { } path when !File.Exists(path) => throw new StartupException(ExitCode.BadFile, $"--{option}: {path} does not exist"),
        var path => path,
    };

    private static string? ReadReviewerDirectory(OptionValues values)
    {
        var (url, directory) = (values.TextOrNull("kubernetes-url"), values.TextOrNull("reviewer-dir"));
        if (url is null && directory is null)
            return null;
        if (url is null || directory is null || values.TextOrNull("token-file") is null)
            throw new StartupException(ExitCode.Usage, "--kubernetes-url and --reviewer-dir require each other and --token-file");
        return File.Exists(Path.Combine(directory, "token")) && File.Exists(Path.Combine(directory, "ca.crt"))
            ? directory
            : throw new StartupException(ExitCode.BadFile, $"--reviewer-dir: {directory} must contain the files token and ca.crt");
    }

    private static V1DaemonSet ReadDaemonSet(string path)
    {
        try
        {
            return KubernetesJson.Deserialize<V1DaemonSet>(File.ReadAllText(path)) is { Kind: V1DaemonSet.KubeKind, Spec: not null } set
                ? set
                : throw new JsonException("expected a DaemonSet with a spec");
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The client's converters throw several types for a malformed quantity or port.
            throw new StartupException(ExitCode.BadFile, $"--agent-manifest: {path}: {e.Message}", e);
        }
    }
}
