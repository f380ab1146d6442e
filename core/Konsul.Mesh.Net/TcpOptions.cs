using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;

namespace Konsul.Mesh.Net;

/// <summary>
/// Best-effort socket options. On Linux they bypass <see cref="Socket"/>, which marks itself disconnected after a failed setsockopt
/// although the connection is fine. Unprivileged users and sandboxed kernels are denied some of these options.
/// </summary>
public static partial class TcpOptions
{
    private const int SolSocket = 1;
    private const int SoKeepAlive = 9;
    private const int SoReusePort = 15;
    private const int SolTcp = 6;
    private const int TcpNoDelay = 1;
    private const int TcpKeepIdle = 4;
    private const int TcpKeepInterval = 5;
    private const int TcpKeepCount = 6;
    private const int TcpSynCount = 7;
    private const int TcpQuickAck = 12;
    private const int TcpCongestion = 13;
    private const int TcpUserTimeout = 18;

    public static void NoDelay(Socket socket)
    {
        if (Platform.IsLinux)
            NoDelay(socket.SafeHandle);
        else
            SetPortably(socket, SocketOptionLevel.Tcp, SocketOptionName.NoDelay, 1);
    }

    /// <summary>Linux only.</summary>
    public static void NoDelay(SafeHandle socket) => Set(socket, SolTcp, TcpNoDelay, 1);

    public static void KeepAlive(Socket socket, int idleSeconds, int intervalSeconds, int probes)
    {
        if (Platform.IsLinux)
        {
            KeepAlive(socket.SafeHandle, idleSeconds, intervalSeconds, probes);
            return;
        }

        SetPortably(socket, SocketOptionLevel.Socket, SocketOptionName.KeepAlive, 1);
        SetPortably(socket, SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, idleSeconds);
        SetPortably(socket, SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, intervalSeconds);
        SetPortably(socket, SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, probes);
    }

    /// <summary>Linux only.</summary>
    public static void KeepAlive(SafeHandle socket, int idleSeconds, int intervalSeconds, int probes)
    {
        Set(socket, SolSocket, SoKeepAlive, 1);
        Set(socket, SolTcp, TcpKeepIdle, idleSeconds);
        Set(socket, SolTcp, TcpKeepInterval, intervalSeconds);
        Set(socket, SolTcp, TcpKeepCount, probes);
    }

    /// <summary>How long sent data may stay unacknowledged (RFC 5482). Linux only.</summary>
    public static void UserTimeout(Socket socket, int milliseconds) => UserTimeout(socket.SafeHandle, milliseconds);

    public static void UserTimeout(SafeHandle socket, int milliseconds) => Set(socket, SolTcp, TcpUserTimeout, milliseconds);

    /// <summary>Linux only.</summary>
    public static void SynRetries(Socket socket, int count) => Set(socket.SafeHandle, SolTcp, TcpSynCount, count);

    /// <summary>Lets sockets of one user listen on overlapping addresses if all of them set it. Linux only.</summary>
    public static void ReusePort(Socket socket, bool isOn) => Set(socket.SafeHandle, SolSocket, SoReusePort, isOn ? 1 : 0);

    /// <summary>Lets ACKs wait for data to travel with, starting with the handshake's last one. Linux only.</summary>
    public static void DelayAcks(SafeHandle socket) => Set(socket, SolTcp, TcpQuickAck, 0);

    /// <returns>False when the algorithm is not loaded, or not allowed for this user.</returns>
    public static bool TryCongestionControl(SafeHandle socket, ReadOnlySpan<byte> name) => TrySet(socket, SolTcp, TcpCongestion, name);

    /// <summary>On macOS, setting an option fails once the peer has reset the connection. The next read or write reports that.</summary>
    private static void SetPortably(Socket socket, SocketOptionLevel level, SocketOptionName option, int value)
    {
        try
        {
            socket.SetSocketOption(level, option, value);
        }
        catch (SocketException)
        {
            // The options are best effort.
        }
    }

    private static void Set(SafeHandle socket, int level, int option, int value) =>
        TrySet(socket, level, option, MemoryMarshal.AsBytes(new ReadOnlySpan<int>(in value)));

    private static bool TrySet(SafeHandle socket, int level, int option, ReadOnlySpan<byte> value) =>
        Platform.IsLinux && SetSockOpt(socket, level, option, value, value.Length) == 0;

    [SupportedOSPlatform("linux")]
    [LibraryImport("libc", EntryPoint = "setsockopt")]
    private static partial int SetSockOpt(SafeHandle socket, int level, int option, ReadOnlySpan<byte> value, int length);
}
