using System.Net;
using Konsul.Mesh.Proxy.Core.AccessLogs;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.Outbound.Egress;

/// <summary>
/// Records the calls that the app in this process makes outside the mesh, on connections of its own. The calls to one host count as one
/// connection, until they pause for as long as .NET keeps an idle one. Thread-safe.
/// </summary>
internal sealed class OutsideCalls(PassthroughTraffic traffic, TimeProvider time)
{
    private const int MaxOpen = 1024;

    private static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private readonly Dictionary<(string? Host, IPEndPoint Address), (TcpSession Session, long Used)> _open = [];

    public void Record(ListenerState listener, IPEndPoint address, string? host, long bytesFromApp, long bytesToApp)
    {
        lock (_lock)
        {
            var isKnown = _open.TryGetValue((host, address), out var known);
            var session = isKnown ? known.Session : traffic.Begin(listener, client: null, address, host, ResponseFlag.None);
            if (!isKnown)
            {
                session.Establish();
            }

            session.AddReceived(int.CreateSaturating(bytesFromApp));
            session.AddSent(int.CreateSaturating(bytesToApp));
            if (isKnown || _open.Count < MaxOpen)
            {
                _open[(host, address)] = (session, time.GetTimestamp());
            }
            else
            {
                session.End();
            }
        }
    }

    public void Sweep()
    {
        lock (_lock)
        {
            foreach (var (key, (session, _)) in _open.Where(open => time.GetElapsedTime(open.Value.Used) > IdleTimeout))
            {
                _open.Remove(key);
                session.End();
            }
        }
    }
}
