using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Konsul.Mesh.Server.Http;

/// <summary>Remembers who sends TLS handshakes to the plaintext HTTP port: usually a proxy with the wrong port in --server.</summary>
internal sealed class MisdirectedClients(TimeProvider time)
{
    /// <summary>The content type that begins a TLS handshake. No HTTP request starts with this byte.</summary>
    private const byte HandshakeRecord = 0x16;

    private const int MaxClients = 32;

    /// <summary>Longer than a proxy's longest backoff.</summary>
    private static readonly TimeSpan Remembered = TimeSpan.FromMinutes(1);

    private readonly Dictionary<IPAddress, long> _lastSeen = [];

    public IReadOnlyList<string> Recent
    {
        get
        {
            lock (_lastSeen)
                return [.. _lastSeen.Where(c => time.GetElapsedTime(c.Value) < Remembered).Select(c => c.Key.ToString())];
        }
    }

    /// <param name="listen">A listener without TLS.</param>
    public void Watch(ListenOptions listen) => listen.Use((ConnectionDelegate next) => connection =>
    {
        connection.Transport = new FirstByteReader(connection.Transport, first =>
        {
            if (first == HandshakeRecord && connection.RemoteEndPoint is IPEndPoint client)
                Remember(client.Address);
        });
        return next(connection);
    });

    private void Remember(IPAddress client)
    {
        lock (_lastSeen)
        {
            _lastSeen[client.IsIPv4MappedToIPv6 ? client.MapToIPv4() : client] = time.GetTimestamp();
            if (_lastSeen.Count > MaxClients)
                _lastSeen.Remove(_lastSeen.MinBy(c => c.Value).Key);
        }
    }
}
