using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Wire.Footprints;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>Problems with the proxies of one service. Both check and explain report these.</summary>
internal sealed class ProxyFindings(MeshFacts facts)
{
    private const string ServerFix = "Give `konsul-proxy --server` the gRPC port (8503 by default), not the HTTP port (8500).";

    /// <summary>Null if there are none, or if the token may not see servers.</summary>
    public Finding? Misdirected()
    {
        var clients = facts.Servers.Where(s => facts.Sees.Node(s.Name)).SelectMany(s => s.Status?.MisdirectedClients ?? []).ToList();
        return clients.Count == 0 ? null : Finding.Error(
            $"{Finding.List(clients)} sent TLS handshakes to a server's plaintext HTTP port in the last minute.", ServerFix);
    }

    public IEnumerable<Finding> Disconnected(IReadOnlyList<ServiceInstance> proxies)
    {
        var absent = proxies.Where(p => facts.StreamOf(p) is null && !facts.IsStarting(p)).ToList();
        if (absent.Count == 0)
            yield break;
        var refusal = facts.Refusals.OfService(MeshFacts.ServiceOf(absent[0])).FirstOrDefault();
        var isCertain = facts.Servers.All(s => s.Status is not null);
        yield return new Finding(
            isCertain && absent.Count == proxies.Count ? Outcome.Error : Outcome.Warning,
            $"Not connected to {(isCertain ? "a server" : "any server that responded")}: {facts.Names(absent)}.",
            refusal?.Fix
            ?? "Start the proxy, or read its log: `--server` must name the gRPC port (8503 by default), and its token needs service:write. "
            + "If the instance is gone, run `konsulctl service deregister ID`.")
        { Details = refusal is null ? [] : [refusal.Message] };
    }

    public IEnumerable<Finding> OutOfSync(IReadOnlyList<ServiceInstance> proxies)
    {
        foreach (var group in proxies.GroupBy(p => facts.StreamOf(p)?.NackError ?? "").Where(g => g.Key.Length > 0))
        {
            var lacksMemory = group.Key.StartsWith(ConfigurationBudget.NeedsMore, StringComparison.Ordinal);
            yield return lacksMemory
                ? Finding.Error(
                    $"{facts.Names(group)} rejected an update: {group.Key}",
                    "Raise the proxy's memory limit, or make that service's entries smaller. "
                    + "Until then a running proxy keeps what it had, and a new one is not ready.")
                : Rejection(group.Key, [.. group]);
        }

        if (proxies.Where(p => facts.StreamOf(p) is { } stream && stream.Sent > stream.Responded).ToList() is [_, ..] stale)
        {
            yield return Finding.Warning(
                $"{facts.Names(stale)} has not acknowledged an update within a second.",
                "Look for an overloaded or suspended process, or a broken network path to the servers.");
        }
    }

    /// <param name="proxies">Of one service.</param>
    /// <param name="margin">A certificate should have been renewed before it has so little time left.</param>
    public IEnumerable<Finding> Expiring(IReadOnlyList<ServiceInstance> proxies, TimeSpan margin) =>
        from proxy in proxies
        let expiry = facts.ReportOf(proxy)?.Status.CertificateExpiryMs ?? 0
        where expiry > 0
        let left = TimeSpan.FromMilliseconds(expiry - facts.Now.ToUnixTimeMilliseconds())
        where left < margin
        select new Finding(
            left > TimeSpan.Zero ? Outcome.Warning : Outcome.Error,
            $"The certificate of {facts.Name(proxy)} {(left > TimeSpan.Zero ? $"expires in {Finding.Round(left)}" : "has expired")}.",
            "The proxy's log says why renewal fails. Check its token and the servers' `--csr-max-per-second`.");

    public IEnumerable<Finding> InvalidCertificateFiles(IReadOnlyList<ServiceInstance> proxies) =>
        from proxy in proxies
        from error in facts.ReportOf(proxy)?.Status.CertificateErrors ?? []
        group proxy by error into failed
        select Finding.Warning(
            $"{facts.Names(failed)}: {failed.Key}", "Replace the files with a valid certificate and its key. No restart is needed.");

    /// <summary>The settings that proxies cannot use. One is an error if it fails calls.</summary>
    public IEnumerable<Finding> Unusable(IReadOnlyList<ServiceInstance> proxies, Func<UnusableSetting, bool> include) =>
        from proxy in proxies
        from error in facts.StreamOf(proxy)?.SettingErrors ?? []
        where include(error) && facts.Sees.Service(error.Service)
        group proxy by (Error: error, IsVisible: facts.Sees.Service(MeshFacts.ServiceOf(proxy))) into failed
        let error = failed.Key.Error
        let status = error.FailsCalls ? Outcome.Error : Outcome.Warning
        select failed.Key.IsVisible
            ? new Finding(status, $"{facts.Names(failed)} cannot use {error.Setting}: {error.Reason}", FixOf(error.Kind))
            : new Finding(status, "A gateway that this token may not read cannot use a setting.", "Use a token with service:read on it.");

    public IEnumerable<Finding> UnreachableRedis(IReadOnlyList<ServiceInstance> proxies) =>
        from proxy in proxies
        let redis = facts.ReportOf(proxy)?.Status.Redis
        where redis is { Error.Length: > 0 }
        group proxy by (redis.Address, redis.Error) into failed
        select Finding.Error(
            $"{facts.Names(failed)} cannot use Redis at {failed.Key.Address}: {failed.Key.Error}",
            "Start Redis, let it run EVAL, or correct `--redis` and its credentials. Until then each limit follows its OnBackendFailure.");

    public IEnumerable<Finding> UnreachableApp(IReadOnlyList<ServiceInstance> proxies) =>
        from proxy in proxies
        let error = facts.ReportOf(proxy)?.Status.AppError ?? ""
        where error.Length > 0
        group proxy by error into failed
        select Finding.Warning(
            $"The last connection from {facts.Names(failed)} to its app failed: {failed.Key}",
            "Start the app, or correct the port that its sidecar forwards to. For a Unix socket, let the sidecar's user write to it.");

    public IEnumerable<Finding> ShortOfMemory(IReadOnlyList<ServiceInstance> proxies) =>
        from proxy in proxies
        let shortage = facts.ReportOf(proxy)?.Status.MemoryShortage
        where shortage is { Dropped: > 0 }
        select new Finding(
            Outcome.Error,
            $"{facts.Name(proxy)} is short of memory at its limit of {shortage.LimitBytes >> 20} MiB. "
            + $"It has refused or reset {shortage.Dropped} requests and connections in the last 30s.",
            "Raise its memory limit, or stop the client that causes it. That client's refused calls have the flag OM.");

    private Finding Rejection(string reason, List<ServiceInstance> proxies)
    {
        var portOwners = proxies.SelectMany(new HostFindings(facts).PortOwners).Take(5).ToList();
        var fix = portOwners.Count == 0
            ? "Correct the cause, such as a port that is in use. `konsulctl proxy diff` shows what the proxy lacks."
            : "Give the upstream another port. Apps can share one if each runs as its own user, which its sidecar has as `app_user`. "
                + "If they do, run `systemctl reload konsul-sidecar@NAME`.";
        return Finding.Error($"{facts.Names(proxies)} rejected an update and keeps its previous configuration: {reason}", fix) with
        {
            Details = portOwners,
        };
    }

    private static string FixOf(string kind) => kind switch
    {
        SettingError.AccessLog => "Create the directory and let the proxy write to it, or correct the path.",
        SettingError.Certificate => "Put valid PEM files there, or correct the paths in the gateway's entry. No restart is needed.",
        SettingError.Jwks => "Make the JWKS available to the proxy, or correct JSONWebKeySet in the jwt-provider entry.",
        SettingError.Memory => "Raise the proxy's memory limit.",
        SettingError.Passwords => "Correct the htpasswd file, and let the gateway read it. No restart is needed.",
        SettingError.Port => "Choose another port, or free this one and restart the proxy.",
        SettingError.Proxyless => ProxylessFindings.Fix,
        SettingError.XdsServer => "Start the app's server with xDS credentials, after bootstrap.json exists.",
        SettingError.Redis => "Give the proxies a working `--redis`, or set the limit's Mode to local.",
        SettingError.RedisEviction => "Set maxmemory-policy to noeviction in Redis. Buckets expire by themselves.",
        SettingError.Restart => "Restart the proxy.",
        SettingError.Token => "Give the gateway's token service:write on that service.",
        SettingError.Tracing => "Start the collector, or correct its endpoint and protocol.",
        SettingError.UserRules => "Run `systemctl reload konsul-sidecar@NAME` on its host, which installs the rules again.",
        _ => "Read the proxy's log.",
    };
}
