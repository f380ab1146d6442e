using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Konsul.Mesh.Hosting.Lifecycle;

namespace Konsul.Mesh.Api.ConsulAgent;

/// <summary>
/// Expands the three common address templates: <c>{{ GetPrivateIP }}</c>, <c>{{ GetPublicIP }}</c> and <c>{{ GetInterfaceIP "eth0" }}</c>.
/// Only IPv4 addresses are used.
/// </summary>
public static partial class AddressTemplate
{
    private const int MaxLength = 1024;

    private static readonly IPNetwork[] Private = [IPNetwork.Parse("10.0.0.0/8"), IPNetwork.Parse("172.16.0.0/12"), IPNetwork.Parse("192.168.0.0/16")];

    /// <exception cref="StartupException">Usage (64): the text is too long, or this machine has no such address.</exception>
    public static string Fill(string text) => text.Length > MaxLength
        ? throw new StartupException(ExitCode.Usage, $"an address setting is longer than {MaxLength} characters")
        : Template().Replace(text, match => Find(match.Groups["what"].Value, match.Groups["name"].Value)?.ToString()
            ?? throw new StartupException(ExitCode.Usage, $"{match.Value}: no matching address on this host"));

    private static IPAddress? Find(string what, string name) => NetworkInterface.GetAllNetworkInterfaces()
        .Where(i => i.OperationalStatus != OperationalStatus.Down && (name.Length == 0 || i.Name == name))
        .SelectMany(i => i.GetIPProperties().UnicastAddresses)
        .Select(a => a.Address)
        .FirstOrDefault(a => a.AddressFamily == AddressFamily.InterNetwork && what switch
        {
            "GetPrivateIP" => Private.Any(n => n.Contains(a)),
            "GetPublicIP" => !IPAddress.IsLoopback(a) && !Private.Any(n => n.Contains(a)),
            _ => true,
        });

    [GeneratedRegex("""\{\{\s*(?<what>GetPrivateIP|GetPublicIP|GetInterfaceIP(?=\s*"))\s*(?:"(?<name>[^"]+)"\s*)?\}\}""")]
    private static partial Regex Template();
}
