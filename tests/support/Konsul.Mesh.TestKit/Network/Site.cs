using System.Security.Cryptography;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.TestKit.Network;

/// <summary>
/// A unique address on which a test's programs can use fixed ports. An ephemeral port could be taken by an outgoing connection before the
/// program binds it, or during a restart.
/// </summary>
public sealed class Site
{
    private const int LastHost = 254;
    private static readonly Lock Loopbacks = new();
    private static (int Network, int Host) _last = (0, LastHost);
    private readonly string[] _enter;

    /// <param name="address">IPv4, without a port.</param>
    /// <param name="enter">The command before a program that starts it there; none for this network namespace.</param>
    internal Site(string address, params string[] enter) => (Address, _enter) = (address, enter);

    public string Address { get; internal set; }

    /// <summary>So many addresses of this machine's loopback that no other test has.</summary>
    public static Site[] OnLoopback(int count)
    {
        lock (Loopbacks)
        {
            return [.. Enumerable.Range(0, count).Select(_ => new Site(NextLoopback()))];
        }
    }

    /// <summary>address:port.</summary>
    public string At(int port) => $"{Address}:{port}";

    public ProgramProcess Start(string name, string file, IEnumerable<string> arguments, IReadOnlyDictionary<string, string>? environment = null)
    {
        string[] command = ProxyLauncher.IsProxyUnderTest(file)
            ? ProxyLauncher.Command(file, [.. arguments], ProxyLimits.Default)
            : [file, .. arguments];
        string[] all = [.. _enter, .. command];
        return ProgramProcess.Start(name, all[0], all[1..], environment);
    }

    // Another process of tests draws other networks, with near certainty: there are 28,000.
    private static string NextLoopback()
    {
        if (_last.Host == LastHost)
        {
            _last = (RandomNumberGenerator.GetInt32(16, 127) * 256 + RandomNumberGenerator.GetInt32(256), 0);
        }

        _last.Host++;
        return $"127.{_last.Network / 256}.{_last.Network % 256}.{_last.Host}";
    }
}
