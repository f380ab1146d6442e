using System.Net;
using System.Net.Sockets;

namespace Konsul.Mesh.Net;

/// <summary>Explains why an address cannot be bound.</summary>
public static class BindFailure
{
    /// <summary>The system's reason, without a full stop. For a port in use it names the owner, where the system tells.</summary>
    public static string Describe(IPEndPoint address, SocketException error)
    {
        if (Platform.IsLinux && error.SocketErrorCode == SocketError.AddressAlreadyInUse && SocketOwners.OfListener(address) is { } owner)
            return $"{error.Message}, by a process of the user {UnixUsers.NameOf(owner)}";
        return error.Message;
    }
}
