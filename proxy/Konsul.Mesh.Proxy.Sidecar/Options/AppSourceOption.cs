using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;

namespace Konsul.Mesh.Proxy.Sidecar.Options;

/// <summary>The address from which a sidecar connects to its app.</summary>
internal static class AppSourceOption
{
    public const string Name = "app-source-addr";
    private const string SystemChoice = "system";

    public static OptionSpec Option { get; } = OptionSpec.Text(
        Name,
        $"Local IPv4 address from which to connect to the app, or {SystemChoice}, with which callers look local; "
            + "by default HTTP comes from 127.0.0.6, and the system chooses for TCP") with
    {
        Placeholder = "IP",
        Check = text => text == SystemChoice || IsIpv4(text)
            ? null
            : $"must be an IPv4 address of this machine or {SystemChoice}, not \"{text}\"",
    };

    /// <returns>Null if the option is not set.</returns>
    public static IPAddress? Read(OptionValues values) => values.TextOrNull(Name) switch
    {
        null => null,
        SystemChoice => IPAddress.Any,
        var text => IPAddress.Parse(text),
    };

    /// <exception cref="StartupException">This machine lacks the address.</exception>
    public static void RequireBindable(IPAddress address)
    {
        try
        {
            using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(new IPEndPoint(address, 0));
        }
        catch (SocketException e)
        {
            throw new StartupException(ExitCode.Unavailable, $"cannot connect from --{Name} {address}: {e.Message}", e);
        }
    }

    private static bool IsIpv4(string text) =>
        IPAddress.TryParse(text, out var address) && address.AddressFamily == AddressFamily.InterNetwork && !address.Equals(IPAddress.Any);
}
