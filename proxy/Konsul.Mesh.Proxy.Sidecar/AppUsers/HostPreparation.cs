using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.Versioning;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Proxy.Sidecar.Options;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Sidecar.AppUsers;

/// <summary>
/// <c>--prepare-host</c>: the two steps that need root. The units run them before each start and reload, so that the proxy itself needs no
/// privilege.
/// </summary>
[SupportedOSPlatform("linux")]
internal static class HostPreparation
{
    /// <exception cref="StartupException">The options are invalid (64), or a step has failed (65, 69).</exception>
    public static async Task<int> RunAsync(OptionValues values, ILogger log)
    {
        var config = values.TextOrNull(CommonOptions.Config)
            ?? throw values.Invalid(ProxySchema.PrepareHostOption, $"requires {values.Spelling[CommonOptions.Config]}");
        var storedToken = Path.GetFullPath(Path.ChangeExtension(config, ".token"));
        if (values.TextOrNull("token-file") is { } tokenFile && File.Exists(storedToken) && Path.GetFullPath(tokenFile) != storedToken)
            CopyToken(storedToken, tokenFile);

        var options = SidecarOptions.From(values);
        var table = TableOf(config);
        try
        {
            if (options.AppUser is { } user)
                await ApplyAsync(new UserRedirect(user.Id).Rules(table, PortsOf(options)));
            else if (values.Verb != "gateway")
                await ApplyAsync(UserRedirect.Removal(table));
        }
        catch (Win32Exception e)
        {
            var level = options.AppUser is null ? LogLevel.Debug : LogLevel.Warning;
            log.Log(level, "Cannot run nft, so no two apps of this host can use the same port; install nftables: {Reason}", e.Message);
        }

        return ExitCode.Ok;
    }

    private static string TableOf(string config)
    {
        var name = Path.GetFileNameWithoutExtension(config).Select(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '.' ? c : '_');
        return $"konsul-{string.Concat(name)}";
    }

    private static IEnumerable<int> PortsOf(SidecarOptions options)
    {
        var ofUpstreams = options.Service?.Upstreams.Select(upstream => upstream.LocalPort) ?? [];
        HostPort[] own = [options.AgentAddress, options.OutboundAddress!.Value];
        return ofUpstreams.Concat(own.Where(address => address.Host is "127.0.0.1" or "localhost").Select(address => address.Port));
    }

    /// <summary>
    /// The destination's directory belongs to the proxy's user, who could leave a link there. So the file is created anew and renamed,
    /// neither of which follows a link. That directory also keeps other users from the file, whose owner is root.
    /// </summary>
    private static void CopyToken(string source, string destination)
    {
        const UnixFileMode ForOthers = UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;
        try
        {
            var directory = Path.GetDirectoryName(Path.GetFullPath(destination))!;
            if ((File.GetUnixFileMode(directory) & ForOthers) != 0)
                throw new IOException($"other users can enter {directory}");

            var token = File.ReadAllBytes(source);
            var temporary = Path.Combine(directory, Path.GetRandomFileName());
            using (var file = new FileStream(temporary, FileMode.CreateNew, FileAccess.Write))
            {
                file.Write(token);
                File.SetUnixFileMode(file.SafeFileHandle, UnixFileMode.UserRead | UnixFileMode.GroupRead | UnixFileMode.OtherRead);
            }

            File.Move(temporary, destination, overwrite: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartupException(ExitCode.BadFile, $"cannot copy {source} to {destination}: {e.Message}", e);
        }
    }

    private static async Task ApplyAsync(string rules)
    {
        var start = new ProcessStartInfo("nft", ["-f", "-"]) { RedirectStandardInput = true, RedirectStandardError = true };
        using var nft = Process.Start(start)!;
        await nft.StandardInput.WriteAsync(rules);
        nft.StandardInput.Close();
        var complaint = await nft.StandardError.ReadToEndAsync();
        await nft.WaitForExitAsync();
        if (nft.ExitCode != 0)
            throw new StartupException(ExitCode.Unavailable, $"nft rejected the rules: {complaint.Split('\n')[0]}");
    }
}
