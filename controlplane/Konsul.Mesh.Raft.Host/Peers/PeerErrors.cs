using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;

namespace Konsul.Mesh.Raft.Host.Peers;

/// <summary>Distinguishes connection failures from internal errors.</summary>
internal static class PeerErrors
{
    public static bool IsConnectionEnd(Exception e) =>
        e is IOException or SocketException or AuthenticationException or OperationCanceledException or ObjectDisposedException or CryptographicException
            or System.ComponentModel.Win32Exception
        || (e is InvalidOperationException && IsFromTls(e));

    /// <summary>SslStream throws this when it is used after its end. Native AOT does not set <see cref="Exception.Source"/>.</summary>
    private static bool IsFromTls(Exception e) =>
        e.StackTrace?.Split('\n')[0].Contains("System.Net.Security.", StringComparison.Ordinal) == true;
}
