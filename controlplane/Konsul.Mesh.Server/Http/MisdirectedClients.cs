using System.Diagnostics;
using System.Net;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Server.Http;

/// <summary>Remembers who sends TLS handshakes to the plaintext HTTP port: usually a proxy with the wrong port in --server.</summary>
internal sealed class MisdirectedClients(TimeProvider time) : IObserver<KeyValuePair<string, object?>>
{
    private const string BadRequestEvent = "Microsoft.AspNetCore.Server.Kestrel.BadRequest";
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

    /// <summary>The subscription ends when the host disposes its listener.</summary>
    public void Watch(DiagnosticListener kestrel) => kestrel.Subscribe(this, name => name == BadRequestEvent);

    public void OnNext(KeyValuePair<string, object?> value)
    {
        if (value is not { Key: BadRequestEvent, Value: IFeatureCollection features }
            || features.Get<IBadRequestExceptionFeature>()?.Error?.Message.Contains("TLS handshake", StringComparison.Ordinal) != true
            || features.Get<IHttpConnectionFeature>()?.RemoteIpAddress is not { } client)
        {
            return;
        }

        lock (_lastSeen)
        {
            _lastSeen[client.IsIPv4MappedToIPv6 ? client.MapToIPv4() : client] = time.GetTimestamp();
            if (_lastSeen.Count > MaxClients)
                _lastSeen.Remove(_lastSeen.MinBy(c => c.Value).Key);
        }
    }

    public void OnCompleted()
    {
    }

    public void OnError(Exception error)
    {
    }
}
