using Konsul.Mesh.Telemetry.Metrics;
using Prometheus;

namespace Konsul.Mesh.Telemetry.Families;

/// <summary>The certificate authority: <c>konsul_ca_*</c>.</summary>
public sealed class CaMetrics
{
    private readonly MetricRegistry _registry;
    private readonly CounterFamily _rejected;

    internal CaMetrics(MetricRegistry registry)
    {
        _registry = registry;
        Issued = registry.Counter("konsul.ca.issued", "{certificate}", "Certificates issued.").With();
        _rejected = registry.Counter("konsul.ca.rejected", "{request}", "Certificate signing requests rejected.", "reason");
    }

    public Counter.Child Issued { get; }

    /// <param name="reason">A short word of a fixed set, never the error text.</param>
    public Counter.Child Rejected(string reason) => _rejected.With(reason);

    /// <summary>Time until the server's gRPC certificate expires; not exported until there is one.</summary>
    public IDisposable ObserveLeafExpiry(Func<TimeSpan?> left) => _registry.ObservableGauge(
        "konsul.ca.leaf.expiry", "s", "Time until this server's own certificate expires.", [], sink =>
        {
            if (left() is { } time)
            {
                sink.Observe(time.TotalSeconds);
            }
        });

    /// <summary>The stage of the root rotation and the number of trusted roots.</summary>
    public IDisposable[] ObserveRotation(Func<(int Stage, int Roots)> read) =>
    [
        _registry.ObservableGauge(
            "konsul.ca.rotation.stage", "{stage}", "Root rotation stage: 0 idle, 1 publishing the next root, 2 retiring the old root.",
            [], sink => sink.Observe(read().Stage)),
        _registry.ObservableGauge("konsul.ca.roots", "{root}", "Trusted root certificates.", [], sink => sink.Observe(read().Roots)),
    ];

    /// <summary>The state of the external issuer; not exported while there is none.</summary>
    public IDisposable[] ObserveIssuer(Func<(bool IsFailing, bool IsOverdue)?> read) =>
    [
        _registry.ObservableGauge(
            "konsul.ca.issuer.failing", "{state}", "1 if the last attempt to read the external issuer failed.", [], sink =>
            {
                if (read() is { } issuer)
                {
                    sink.Observe(issuer.IsFailing ? 1 : 0);
                }
            }),
        _registry.ObservableGauge(
            "konsul.ca.issuer.overdue", "{state}", "1 if the external issuer's intermediate CA has less than a fifth of its lifetime left.",
            [], sink =>
            {
                if (read() is { } issuer)
                {
                    sink.Observe(issuer.IsOverdue ? 1 : 0);
                }
            }),
    ];

    /// <summary>Seconds until the active root expires; nothing is exposed while there is no root.</summary>
    public IDisposable ObserveRootExpiry(Func<TimeSpan?> left) => _registry.ObservableGauge(
        "konsul.ca.root.expiry", "s", "Time until the active root certificate expires.", [], sink =>
        {
            if (left() is { } time)
            {
                sink.Observe(time.TotalSeconds);
            }
        });
}
