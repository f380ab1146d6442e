using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Proxy.Control;

/// <summary>
/// Decides whether a member that has no roots may take them from the first server that responds. Only a server on loopback is trusted so.
/// A host name counts as remote whatever it resolves to, because the next lookup may give another address.
/// </summary>
internal static class FirstContact
{
    public static OptionSpec RootsOption { get; } = OptionSpec.Text(
        "ca-cert", "CA certificates that verify the servers; needed unless they are on loopback") with
    {
        Placeholder = "FILE",
    };

    public static OptionSpec InsecureOption { get; } = OptionSpec.Flag(
        "insecure-trust-first-server", "Without roots, trust the first remote server that responds, and send it the token");

    /// <summary>Whether any server may be trusted on first use.</summary>
    public static bool Read(OptionValues values)
    {
        var isAllowed = values.Flag(InsecureOption.Name);
        var verifier = Array.Find([RootsOption.Name, IssuerRoots.Option.Name], name => values.TextOrNull(name) is not null);
        if (isAllowed && verifier is not null)
        {
            values.Warn($"Ignoring {values.Spelling[InsecureOption.Name]}, because {values.Spelling[verifier]} verifies the servers");
        }

        return isAllowed;
    }

    /// <summary>For a member that has nothing to verify a server with.</summary>
    /// <exception cref="StartupException">One of the servers is remote (64).</exception>
    public static void RequireLoopback(IEnumerable<HostPort> servers, OptionSpelling spelling)
    {
        if (servers.Where(server => !server.IsLoopback).ToList() is [var remote, ..])
        {
            throw new StartupException(
                ExitCode.Usage,
                $"cannot verify the server {remote}: run \"konsulctl ca roots --pem\" on a server, and give its output to "
                + $"{spelling[RootsOption.Name]} as a file; or set {spelling[InsecureOption.Name]} to trust whoever responds");
        }
    }
}
