using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.Inbound;

/// <summary>Exempts callers' active health checks from rate limits, without giving callers a way around those. Thread-safe.</summary>
/// <remarks>
/// Only the caller says that a request is a probe, so the exemption must be worthless for anything else. A calling service has one health
/// check for each destination, so only a repetition of its latest probe is free. The proxy sends the app a request of its own for it, at
/// most once a second for all instances of that caller, and returns no more than the verdict.
/// </remarks>
internal sealed class SharedProbes(TimeProvider time)
{
    private const int MaxCallers = 4096;

    private static readonly TimeSpan SharedFor = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ForgottenAfter = TimeSpan.FromDays(1);

    private readonly Lock _lock = new();
    private readonly Dictionary<(string Service, string Caller), Latest> _latest = [];

    /// <summary>Whether it is the caller's first probe, or repeats its latest one and no authorizer has refused that.</summary>
    public bool TryExempt(ProxyRequest request, ProbeRequest probe)
    {
        var key = KeyOf(request);
        lock (_lock)
        {
            if (_latest.TryGetValue(key, out var latest) && !IsForgotten(latest))
            {
                return latest.Probe == probe && !latest.WasRefused;
            }

            return TryRemember(key, new Latest(probe, time.GetTimestamp()));
        }
    }

    /// <param name="run">Asks the app, unless that is under way or has just been done.</param>
    public Task<LocalReply> ShareAsync(ProxyRequest request, ProbeRequest probe, Func<Task<LocalReply>> run)
    {
        var key = KeyOf(request);
        var started = new Latest(probe, time.GetTimestamp()) { Reply = new(run) };
        Lazy<Task<LocalReply>> reply;
        lock (_lock)
        {
            if (_latest.TryGetValue(key, out var latest) && latest.Probe == probe && latest.Reply is { } shared
                && (time.GetElapsedTime(latest.Began) < SharedFor || latest.IsRunning))
            {
                reply = shared;
            }
            else
            {
                TryRemember(key, started);
                reply = started.Reply;
            }
        }

        return reply.Value;
    }

    private static (string Service, string Caller) KeyOf(ProxyRequest request) =>
        (request.Connection.Service, request.Connection.Peer?.QualifiedService ?? "");

    private bool IsForgotten(Latest latest) => time.GetElapsedTime(latest.Began) > ForgottenAfter;

    private bool TryRemember((string Service, string Caller) key, Latest latest)
    {
        if (_latest.Count >= MaxCallers)
        {
            foreach (var (forgotten, _) in _latest.Where(entry => IsForgotten(entry.Value)))
            {
                _latest.Remove(forgotten);
            }
        }

        var hasRoom = _latest.Count < MaxCallers || _latest.ContainsKey(key);
        if (hasRoom)
        {
            _latest[key] = latest;
        }

        return hasRoom;
    }

    /// <param name="Began">A timestamp.</param>
    private sealed record Latest(ProbeRequest Probe, long Began)
    {
        /// <summary>Null until the app is asked.</summary>
        public Lazy<Task<LocalReply>>? Reply { get; init; }

        public bool IsRunning => Reply is { IsValueCreated: false } or { Value.IsCompleted: false };

        public bool WasRefused => Reply is { IsValueCreated: true, Value: { IsCompletedSuccessfully: true } reply }
            && reply.GetAwaiter().GetResult().Flag is not (ResponseFlag.None or ResponseFlag.RL);
    }
}
