using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.Outbound;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>
/// Warns once for each service whose name the app looks up in DNS, which a meshed client never does. It reads .NET's metric of lookups, so
/// it notices every kind of client and costs nothing for each request.
/// </summary>
internal sealed class UnmeshedLookups : IDisposable
{
    private const int MaxWarnings = 256;

    private readonly MeterListener _listener = new();
    private readonly ConcurrentDictionary<string, bool> _warnedOf = new(StringComparer.Ordinal);
    private readonly InProcessDialer _dialer;
    private readonly ILogger _log;

    public UnmeshedLookups(InProcessDialer dialer, ILogger log)
    {
        _dialer = dialer;
        _log = log;
        _listener.InstrumentPublished = static (instrument, listener) =>
        {
            if (instrument is { Meter.Name: "System.Net.NameResolution", Name: "dns.lookup.duration" })
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        _listener.SetMeasurementEventCallback<double>((_, _, tags, _) => OnLookup(tags));
        _listener.Start();
    }

    public void Dispose() => _listener.Dispose();

    private void OnLookup(ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        foreach (var tag in OwnLookups.IsCurrent ? [] : tags)
        {
            if (tag is { Key: "dns.question.name", Value: string name } && HostName.Of(name) is var host && IsSuspect(host))
            {
                _ = WarnIfServiceAsync(host);
            }
        }
    }

    /// <summary>A container is often named like its service, and libraries look up their own machine.</summary>
    private bool IsSuspect(string host) =>
        ServiceHosts.MayNameService(host) && !_warnedOf.ContainsKey(host) && _warnedOf.Count < MaxWarnings
        && !host.Equals(Environment.MachineName, StringComparison.OrdinalIgnoreCase);

    private async Task WarnIfServiceAsync(string host)
    {
        await _dialer.LoadAsync(host).ConfigureAwait(false);
        if (_dialer.ProtocolOf(host) is not null && _warnedOf.TryAdd(host, true))
        {
            _log.LogWarning(
                "The app asked DNS for {Host}, which is a service of the mesh, so that call bypasses the mesh. Take the client from "
                + "IHttpClientFactory, give it IKonsulMesh.CreateHandler(), or connect to a port of Konsul:Mesh:Upstream.",
                host);
        }
    }
}
