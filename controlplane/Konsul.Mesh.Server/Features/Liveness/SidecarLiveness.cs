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
    private readonly NodeProjection<HealthCheck> _checks =
        new((catalog, node) => catalog.Checks(node.Name).Where(c => c.Type == CheckKind.Sidecar));

    private readonly NodeProjection<ServiceInstance> _unchecked =
        new((catalog, node) => catalog.InstancesOn(node.Name).Where(i => Unchecked(catalog, new ProxyKey(i.Node, i.Id)) is not null));

    private IReadOnlySet<ProxyKey> _connected = new HashSet<ProxyKey>();
    private (IReadOnlyList<HealthCheck>? Checks, IReadOnlyList<ServiceInstance>? Unchecked) _compared;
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
        var (checks, proxies, isSameSet) = (_checks.Of(catalog), _unchecked.Of(catalog), connected == _connected);
        foreach (var key in isSameSet ? [] : _connected.Where(k => !connected.Contains(k)))
            _lastSeen[key] = _evaluatedAt;
        if (!isSameSet || proxies != _compared.Unchecked)
            _missing = [.. proxies.Where(proxy => connected.Contains(new(proxy.Node, proxy.Id))).Select(New)];
        if (!isSameSet || checks != _compared.Checks)
            _differing = [.. checks.Where(check => check.Status != Expected(check))];
        (_compared, _connected) = ((checks, proxies), connected);

        CheckStatus Expected(HealthCheck c) => connected.Contains(new(c.Node, c.ServiceId)) ? CheckStatus.Passing : CheckStatus.Critical;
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
