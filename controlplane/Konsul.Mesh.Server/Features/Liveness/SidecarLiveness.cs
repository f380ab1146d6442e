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
    private IReadOnlySet<ProxyKey> _connected = new HashSet<ProxyKey>();
    private ILookup<ProxyKey, HealthCheck>? _checks;
    private (ulong Checks, ulong Services, ulong Nodes) _indexes;
    private List<HealthCheck> _missing = [];

    /// <summary>The checks whose status disagrees with the streams.</summary>
    private List<HealthCheck> _differing = [];
    private long _evaluatedAt;

    public static string CheckIdOf(string proxyId, string? ns = null) => CatalogName.CheckId(ns, "sidecar:", proxyId);

    /// <summary>Discards observations, which become stale while another server leads.</summary>
    public void Forget()
    {
        _lastSeen.Clear();
        _connected = new HashSet<ProxyKey>();
    }

    /// <summary>The proxy, if it lacks its check. The health of a pod's records is the controller's to report.</summary>
    public static ServiceInstance? Unchecked(CatalogView catalog, ProxyKey key) =>
        !KubernetesCatalog.IsPod(catalog.Node(key.Node)) && catalog.Instance(key.Node, key.Id) is { Kind: not ServiceKind.Typical } proxy
        && catalog.Check(key.Node, CheckIdOf(proxy.Id, proxy.Namespace)) is null
            ? proxy
            : null;

    /// <param name="connected">All streams of all servers. Immutable.</param>
    /// <param name="ledFor">How long this server has led.</param>
    public (IReadOnlyList<HealthCheck> Missing, IReadOnlyList<CheckUpdate> Stale) Evaluate(
        CatalogView catalog, IReadOnlySet<ProxyKey> connected, TimeSpan ledFor)
    {
        var now = time.GetTimestamp();
        Compare(catalog, connected);
        _evaluatedAt = now;
        foreach (var gone in _lastSeen.Where(s => time.GetElapsedTime(s.Value, now) > UnseenFor).Select(s => s.Key).ToList())
            _lastSeen.Remove(gone);

        return (_missing, [.. _differing.Select(c => Update(c, connected, ledFor, now)).OfType<CheckUpdate>()]);
    }

    private CheckUpdate? Update(HealthCheck check, IReadOnlySet<ProxyKey> connected, TimeSpan ledFor, long now)
    {
        var key = new ProxyKey(check.Node, check.ServiceId);
        if (connected.Contains(key))
            return check.Status == CheckStatus.Passing ? null : ToUpdate(check, CheckStatus.Passing, Connected);
        var lost = _lastSeen.TryGetValue(key, out var seen) ? time.GetElapsedTime(seen, now) >= LostAfter : ledFor >= UnseenFor;
        return lost && check.Status != CheckStatus.Critical ? ToUpdate(check, CheckStatus.Critical, Lost) : null;
    }

    /// <summary>Does nothing while neither has changed.</summary>
    private void Compare(CatalogView catalog, IReadOnlySet<ProxyKey> connected)
    {
        var indexes = (catalog.ChecksIndex, catalog.ServicesIndex, catalog.NodesIndex);
        if (indexes == _indexes && connected == _connected)
            return;
        if (_checks is null || catalog.ChecksIndex != _indexes.Checks)
            _checks = catalog.AllChecks.Where(c => c.Type == CheckKind.Sidecar).ToLookup(c => new ProxyKey(c.Node, c.ServiceId));
        foreach (var key in _connected.Where(k => !connected.Contains(k)))
            _lastSeen[key] = _evaluatedAt;

        (_indexes, _connected) = (indexes, connected);
        _missing =
        [
            .. connected.Where(k => !k.Id.StartsWith(LivenessChecks.AppCheckPrefix, StringComparison.Ordinal) && !_checks.Contains(k))
                .Select(k => Unchecked(catalog, k)).OfType<ServiceInstance>().Select(New),
        ];
        _differing =
        [
            .. from proxy in _checks
               from check in proxy
               where check.Status != (connected.Contains(proxy.Key) ? CheckStatus.Passing : CheckStatus.Critical)
               select check,
        ];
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
