using Konsul.Mesh.Formats;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Cli.Commands.Init;

/// <summary>What a secondary datacenter takes from the folder that <c>init cluster</c> wrote for the primary.</summary>
/// <param name="UsesGateways">Whether other datacenters reach its servers through mesh gateways.</param>
/// <param name="AdminTokenLine">The line of admin.env, which stays the shell's to read.</param>
internal sealed record PrimaryFolder(
    string Datacenter, IReadOnlyList<string> Hosts, bool UsesGateways, string JoinTokenLine, string AdminTokenLine)
{
    /// <exception cref="CliException">A file is missing or lacks something.</exception>
    public static PrimaryFolder Read(string folder)
    {
        var path = Path.Combine(folder, InitClusterCommand.ServerOptions);
        var options = Parse(path);
        var datacenter = options?.Find("datacenter")?.Text ?? "dc1";
        if (options?.Find("primary_datacenter")?.Text is { } other && other != datacenter)
            throw new CliException(CliExit.Usage, $"--primary must be the folder of the primary, {other}, and not that of {datacenter}");
        var hosts = options?.Find("tls_san")?.Items?.Select(host => host.Text).OfType<string>().ToList();
        if (hosts is not [_, ..])
            throw new CliException(CliExit.BadFile, $"{path} must list the servers in tls_san");

        return new PrimaryFolder(
            datacenter,
            hosts,
            UsesGateways: options!.Find("wan_addr")?.Text is { Length: > 0 },
            FindLine(Path.Combine(folder, InitClusterCommand.ServerSecrets), "KONSUL_JOIN_TOKEN="),
            FindLine(Path.Combine(folder, InitClusterCommand.AdminVariables), "export KONSUL_TOKEN="));
    }

    private static ConfigNode? Parse(string path)
    {
        try
        {
            return YamlDocuments.Parse(GeneratedFiles.Read(path), isOptionFile: true).FirstOrDefault();
        }
        catch (ConfigFileException e)
        {
            throw new CliException(CliExit.BadFile, $"{path}: {e.Message}");
        }
    }

    private static string FindLine(string path, string start)
    {
        var lines = GeneratedFiles.Read(path).Split('\n', StringSplitOptions.TrimEntries);
        return lines.LastOrDefault(line => line.StartsWith(start, StringComparison.Ordinal))
            ?? throw new CliException(CliExit.BadFile, $"{path} has no line that starts with {start}");
    }
}
