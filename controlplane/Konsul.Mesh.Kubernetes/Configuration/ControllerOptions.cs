using System.Reflection;
using Konsul.Mesh.Hosting.Options;

namespace Konsul.Mesh.Kubernetes.Configuration;

/// <summary>The options of konsul-controller.</summary>
internal static class ControllerOptions
{
    public static OptionSchema Schema { get; } = new OptionSchema(
            "konsul-controller",
            "Run the Kubernetes controller: sidecar injection, catalog sync and custom resources.",
            typeof(ControllerOptions).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion ?? "0.0.0")
        .AddCommon()
        .Add(
            OptionSpec.Text("server", "Comma-separated URLs of the servers' HTTP API; each must be https unless it is on loopback") with
            {
                Placeholder = "URL",
                Check = text => text.Split(',').Select(CheckUrl).FirstOrDefault(reason => reason is not null),
            },
            File("ca-cert", "CA certificates that verify the servers (default: the system trust store)"),
            OptionSpec.Text("tls-server-name", "Name to verify in the servers' certificate (default: the URL's host)") with
            {
                Check = text => Uri.CheckHostName(text) == UriHostNameType.Dns ? null : $"must be a host name, not \"{text}\"",
            },
            File("token-file", "File containing a management token, reread on change (default: ACLs are off)"),
            OptionSpec.Text("namespace", "Namespace of the release", "konsul-system"),
            File("kubeconfig", "Kubeconfig file (default: the pod's service account)"),
            OptionSpec.Text("kubernetes-url", "URL at which external servers reach this cluster's API server to verify logins") with
            {
                Placeholder = "URL",
                Check = CheckUrl,
            },
            OptionSpec.Text("reviewer-dir", "Directory with the token and ca.crt that the servers use at --kubernetes-url") with
            {
                Placeholder = "DIR",
            },
            File("agent-manifest", "JSON file with the DaemonSet to run while a KonsulCluster has agent.mode daemonset"),
            File("injector-config", "JSON file with the injector's settings, reloaded on change"),
            OptionSpec.Text(
                "injector-config-map", "ConfigMap in --namespace that has that file as config.json; its changes apply at once") with
            {
                Placeholder = "NAME",
            },
            OptionSpec.Flag("gateway-api", "Run the Gateways of this controller's GatewayClasses, which needs further RBAC rules"),
            OptionSpec.Flag("peering", "Reconcile PeeringAcceptors and PeeringDialers, which needs further RBAC rules"),
            OptionSpec.Listen("health-addr", "Listen address for /ready, /healthz and /metrics", "0.0.0.0:8080"),
            OptionSpec.Listen("webhook-addr", "HTTPS listen address for the admission webhooks", "0.0.0.0:9443"))
        .RequireValue("ca-cert", "token-file", "kubeconfig");

    private static OptionSpec File(string name, string help) => OptionSpec.Text(name, help) with { Placeholder = "FILE" };

    private static string? CheckUrl(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out var url) && (url.Scheme == "https" || url is { Scheme: "http", IsLoopback: true })
            ? null
            : $"must be an https:// URL, or http:// on loopback, not \"{text}\"";
}
