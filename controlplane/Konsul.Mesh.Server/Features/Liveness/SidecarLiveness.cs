using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Features.Workloads;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;

namespace Konsul.Mesh.Server.Features.Liveness;

/// <summary>
/// Tracks sidecars' discovery streams. A sidecar gets a check when it first connects, which turns critical after <see cref="LostAfter"/>
/// without a stream and passes on reconnect. A new leader allows <see cref="UnseenFor"/> to reconnect, so that a server outage fails no
/// sidecar. Not thread-safe.
/// </summary>
internal sealed class SidecarLiveness(TimeProvider time)
{
    public static readonly TimeSpan LostAfter = TimeSpan.FromSeconds(5);
    public static readonly TimeSpan UnseenFor = TimeSpan.FromSeconds(30);

    private const string Connected = "Discovery stream open";
    private const string Lost = "Discovery stream lost: the sidecar has gone or cannot reach the servers";
    private readonly Dictionary<ProxyKey, long> _lastSeen = [];
    private IReadOnlyList<HealthCheck> _checks = [];
    private ulong _checksIndex;

    public static string CheckIdOf(string proxyId, string? ns = null) => CatalogName.CheckId(ns, "sidecar:", proxyId);

    /// <summary>Discards observations, which become stale while another server leads.</summary>
    public void Forget() => _lastSeen.Clear();

    /// <param name="connected">All streams of all servers.</param>
    /// <param name="ledFor">How long this server has led.</param>
    public (IReadOnlyList<HealthCheck> Missing, IReadOnlyList<CheckUpdate> Stale) Evaluate(
        CatalogView catalog, IReadOnlySet<ProxyKey> connected, TimeSpan ledFor)
    {
        var now = time.GetTimestamp();
        foreach (var key in connected)
            _lastSeen[key] = now;
        foreach (var gone in _lastSeen.Where(s => time.GetElapsedTime(s.Value, now) > UnseenFor).Select(s => s.Key).ToList())
            _lastSeen.Remove(gone);

        // The health of a pod's records is the controller's to report.
        var missing = connected.Where(k => !KubernetesCatalog.IsPod(catalog.Node(k.Node)))
            .Select(k => catalog.Instance(k.Node, k.Id)).OfType<ServiceInstance>()
            .Where(i => i.Kind != ServiceKind.Typical && catalog.Check(i.Node, CheckIdOf(i.Id, i.Namespace)) is null).Select(New).ToList();
        return (missing, [.. Checks(catalog).Select(c => Update(c, connected, ledFor, now)).OfType<CheckUpdate>()]);
    }

    private CheckUpdate? Update(HealthCheck check, IReadOnlySet<ProxyKey> connected, TimeSpan ledFor, long now)
    {
        var key = new ProxyKey(check.Node, check.ServiceId);
        if (connected.Contains(key))
            return check.Status == CheckStatus.Passing ? null : ToUpdate(check, CheckStatus.Passing, Connected);
        var lost = _lastSeen.TryGetValue(key, out var seen) ? time.GetElapsedTime(seen, now) >= LostAfter : ledFor >= UnseenFor;
        return lost && check.Status != CheckStatus.Critical ? ToUpdate(check, CheckStatus.Critical, Lost) : null;
    }

    /// <summary>Cached until a check changes.</summary>
    private IReadOnlyList<HealthCheck> Checks(CatalogView catalog)
    {
        if (catalog.ChecksIndex != _checksIndex)
            (_checks, _checksIndex) = ([.. catalog.AllChecks.Where(c => c.Type == CheckKind.Sidecar)], catalog.ChecksIndex);
        return _checks;
    }

    private static CheckUpdate ToUpdate(HealthCheck check, CheckStatus status, string output) =>
        new() { Node = check.Node, CheckId = check.CheckId, Status = status, Output = output };

    private static HealthCheck New(ServiceInstance sidecar) => new()
    {
        Node = sidecar.Node,
        CheckId = CheckIdOf(sidecar.Id, sidecar.Namespace),
        Namespace = sidecar.Namespace,
        Name = "Sidecar Connected",
        Type = CheckKind.Sidecar,
        Status = CheckStatus.Passing,
        Output = Connected,
        ServiceId = sidecar.Id,
    };
}
