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
            OptionSpec.Text("server", "URL of the servers' HTTP API; must be https unless it is on loopback") with
            {
                Placeholder = "URL",
                Check = text => Uri.TryCreate(text, UriKind.Absolute, out var url)
                    && (url.Scheme == "https" || url is { Scheme: "http", IsLoopback: true })
                    ? null
                    : $"must be an https:// URL, or http:// on loopback, not \"{text}\"",
            },
            File("ca-cert", "CA certificates that verify the servers (default: the system trust store)"),
            File("token-file", "File containing a management token, reread on change (default: ACLs are off)"),
            OptionSpec.Text("namespace", "Namespace of the release", "konsul-system"),
            File("kubeconfig", "Kubeconfig file (default: the pod's service account)"),
            File("injector-config", "JSON file with the injector's settings, reloaded on change"),
            OptionSpec.Flag("gateway-api", "Run the Gateways of this controller's GatewayClasses, which needs further RBAC rules"),
            OptionSpec.Listen("health-addr", "Listen address for /ready, /healthz and /metrics", "0.0.0.0:8080"),
            OptionSpec.Listen("webhook-addr", "HTTPS listen address for the admission webhooks", "0.0.0.0:9443"))
        .RequireValue("ca-cert", "token-file", "kubeconfig");

    private static OptionSpec File(string name, string help) => OptionSpec.Text(name, help) with { Placeholder = "FILE" };
}
