using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;

namespace Konsul.Mesh.Kubernetes.Configuration;

/// <summary>The validated options of <c>konsul-controller cni</c>.</summary>
internal sealed record CniSettings
{
    public required string Node { get; init; }

    public required string? Kubeconfig { get; init; }

    public required string BinDirectory { get; init; }

    public required string ConfigDirectory { get; init; }

    public required string ProcDirectory { get; init; }

    public required string Plugin { get; init; }

    public required string Socket { get; init; }

    public static CniSettings From(OptionValues values) => new()
    {
        Node = values.TextOrNull("node") ?? throw new StartupException(ExitCode.Usage, "--node is required"),
        Kubeconfig = values.TextOrNull("kubeconfig") is null ? null : Existing(values, "kubeconfig", File.Exists),
        BinDirectory = Existing(values, "bin-dir", Directory.Exists),
        ConfigDirectory = Existing(values, "conf-dir", Directory.Exists),
        ProcDirectory = Existing(values, "proc-dir", Directory.Exists),
        Plugin = Existing(values, "plugin", File.Exists),
        Socket = Path.GetFullPath(values.Text("socket")),
    };

    private static string Existing(OptionValues values, string option, Func<string, bool> exists)
    {
        var path = values.Text(option);
        return exists(path) ? path : throw new StartupException(ExitCode.BadFile, $"--{option}: {path} does not exist");
    }
}
