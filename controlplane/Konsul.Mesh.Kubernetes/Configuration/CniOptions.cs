using Konsul.Mesh.Hosting.Options;

namespace Konsul.Mesh.Kubernetes.Configuration;

/// <summary>The options of <c>konsul-controller cni</c>.</summary>
internal static class CniOptions
{
    public const string Verb = "cni";

    public static OptionSchema Schema { get; } = new OptionSchema(
            $"konsul-controller {Verb}",
            "Install the CNI plugin on this node, and capture the traffic of its meshed pods.",
            ControllerOptions.Schema.Version)
        .AddCommon()
        .Add(
            OptionSpec.Text("node", "Name of this Kubernetes node") with { Placeholder = "NAME" },
            Path("kubeconfig", "FILE", "Kubeconfig file (default: the pod's service account)", null),
            Path("bin-dir", "DIR", "Where the node's directory of CNI plugins is mounted", "/host/cni/bin"),
            Path("conf-dir", "DIR", "Where the node's directory of CNI configuration is mounted", "/host/cni/net.d"),
            Path("proc-dir", "DIR", "Where the node's /proc is mounted", "/host/proc"),
            Path("plugin", "FILE", "The plugin to install", "/opt/konsul/konsul-cni"),
            Path("socket", "FILE", "Socket for the plugin, which must have the same path on the node", "/run/konsul-cni/daemon.sock"))
        .RequireValue("kubeconfig");

    private static OptionSpec Path(string name, string placeholder, string help, string? defaultPath) =>
        OptionSpec.Text(name, help, defaultPath) with { Placeholder = placeholder };
}
