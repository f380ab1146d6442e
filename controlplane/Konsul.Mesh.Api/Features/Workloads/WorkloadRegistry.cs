using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.HealthChecks;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.Api.Features.Workloads;

/// <summary>
/// The server side of anti-entropy (docs/reference/registration-rules.md). Any server takes a workload's registration and heartbeats, and
/// writes to the log only what changed. Every call passes a read barrier, so a server without a leader fails it and the proxy moves to
/// another.
/// </summary>
public sealed class WorkloadRegistry(ReplicatedState state, Heartbeats heartbeats, string datacenter, TimeProvider time)
{
    private readonly BarrierBatcher _heartbeatBarrier = new(state.BarrierAsync, time);

    public async Task RegisterAsync(ApiContext context, WorkloadCaller caller, ServiceRequest body)
    {
        var (services, checks) = RegistrationTranslator.Translate(body, caller.Node, context.Namespace);
        var service = services[0];
        if (service.Address.Length == 0 || checks.Where(c => c.Type != CheckKind.Alias).ToList() is not [var app]
            || !WorkloadChecks.IsAppCheck(app) || app.ServiceId != service.Id)
        {
            throw ApiException.BadRequest(
                $"Self-registration requires an Address and exactly one TTL check, {LivenessChecks.AppCheckPrefix}<ID>");
        }

        var view = await ReadAsync(context);
        ThrowIfPod(view, caller.Node);
        var node = WorkloadPlacement.NodeFor(view.Catalog, services, datacenter);
        var definition = app.Definition with { Ttl = WorkloadChecks.MonitoredTtl, DeregisterCriticalServiceAfter = default };
        var aliases = checks.Where(c => c != app).Select(c => c with { Status = app.Status });
        var holds = service.IsGuarded() ? VersionHolds.For(view, services) : [];
        var maintenance = LastingMaintenance.ChecksFor(view, caller.Node, services);
        var register = new Register
        {
            Node = node ?? view.Catalog.Node(caller.Node)!,
            SkipNodeUpdate = node is null,
            Services = [.. services.Select(s => WorkloadPlacement.WithPort(view, s))],
            Checks = [app with { Definition = definition }, .. aliases, .. holds, .. maintenance],
            ReplaceChecks = caller.Version.Since == 0,
        };

        // Authorized early, because the heartbeat is recorded before the write.
        CatalogPermissions.Require(context.Access, view.Catalog, register);
        if (ModifyIndex(view.Catalog, caller.Node, service.Id) == 0)
            ThrowIfDeregistered(view, caller, service.Id);
        heartbeats.Record(app);
        await state.WriteAsync(context.Access, register, context.Aborted, (now, authorized) => new Batch
        {
            Commands =
            [
                authorized, .. WorkloadPlacement.Superseded(now, service), .. LiftStaleHolds(now, register),
                .. LastingMaintenance.Forget(now, register),
            ],
        });
        if (service.IsGuarded())
            context.Http.Response.Headers[GuardedVersions.SupportHeader] = "true";
        var since = caller.Version.Since > 0 ? caller.Version.Since : Math.Max(view.Index, 1);
        await RespondAsync(context, caller with { Version = new(since, ModifyIndex(state.View.Catalog, caller.Node, service.Id)) });
    }

    /// <exception cref="ApiException">409: the proxy must register again. 410: it was deregistered.</exception>
    public async Task HeartbeatAsync(ApiContext context, WorkloadCaller caller, CheckStatus status, string output)
    {
        if (!context.Parameter.StartsWith(LivenessChecks.AppCheckPrefix, StringComparison.Ordinal))
            throw ApiException.BadRequest($"A heartbeat must target the check {LivenessChecks.AppCheckPrefix}<ID>");
        var id = CatalogName.Stored(context.Namespace, context.Parameter[LivenessChecks.AppCheckPrefix.Length..]);
        await _heartbeatBarrier.WaitAsync(context.Aborted);
        var view = state.View;
        var (check, modified) = (AppCheck(context, view.Catalog, caller, id), ModifyIndex(view.Catalog, caller.Node, id));
        if (check is not null)
            CatalogPermissions.RequireWrite(context.Access, check);
        if (modified == 0)
            ThrowIfDeregistered(view, caller, id);
        if (check is null || modified == 0 || modified != caller.Version.ModifyIndex || !WorkloadChecks.IsMonitored(check))
            throw new ApiException(409, "The catalog differs from the registration");
        await ReportAsync(check, status, output, context.Aborted);
        await RespondAsync(context, caller);
    }

    /// <summary>The app check of a proxy whose heartbeat would succeed and write nothing; otherwise null.</summary>
    public static HealthCheck? FindUnchanged(CatalogView catalog, ProxyKey proxy, ulong modifyIndex, CheckStatus status, string output)
    {
        var (node, suffix) = (proxy.Node, SidecarTranslator.IdOf(""));
        var isSidecar = catalog.Instance(node, proxy.Id)?.Kind == ServiceKind.ConnectProxy;
        var id = isSidecar && proxy.Id.EndsWith(suffix, StringComparison.Ordinal) ? proxy.Id[..^suffix.Length] : proxy.Id;
        return modifyIndex > 0 && modifyIndex == ModifyIndex(catalog, node, id) && !KubernetesCatalog.IsPod(catalog.Node(node))
            && WorkloadChecks.Of(catalog, node, id) is { } check && WorkloadChecks.IsMonitored(check)
            && check.Status == status && check.Output == CheckOutput.Truncate(output, check.Definition.OutputMaxSize)
            && !StaleAliases(catalog, check).Any()
                ? check
                : null;
    }

    /// <summary>Records a heartbeat. The leader monitors the check from here on, even if it was stored as an ordinary TTL check.</summary>
    public async Task ReportAsync(HealthCheck check, CheckStatus status, string output, CancellationToken cancellationToken)
    {
        // An instance that took a node's name before its pod existed is reaped.
        ThrowIfPod(state.View, check.Node);
        heartbeats.Record(check);
        output = CheckOutput.Truncate(output, check.Definition.OutputMaxSize);
        if (!WorkloadChecks.IsMonitored(check) || check.Status != status || check.Output != output)
        {
            var definition = check.Definition with { Ttl = WorkloadChecks.MonitoredTtl };
            var register = new Register
            {
                Node = new Node { Name = check.Node, Address = "" },
                SkipNodeUpdate = true,
                Checks = [check with { Status = status, Output = output, StatedCause = CheckCause.Reported, Definition = definition }],
            };

            // If the instance was removed meanwhile, the next heartbeat finds out why.
            await state.TryProposeAsync(register, cancellationToken);
        }

        if (StaleAliases(state.View.Catalog, check).ToList() is { Count: > 0 } aliases)
            await state.TryProposeAsync(new UpdateChecks { Updates = [.. aliases] }, cancellationToken);
    }

    /// <summary>The proxy's own deregistration at exit, which leaves no tombstone.</summary>
    public async Task DeregisterAsync(ApiContext context, WorkloadCaller caller)
    {
        var catalog = (await ReadAsync(context)).Catalog;
        if (AppCheck(context, catalog, caller, CatalogName.Stored(context.Namespace, context.Parameter)) is { } check)
        {
            CatalogPermissions.RequireWrite(context.Access, check);
            var ids = SidecarTranslator.WithSidecar(catalog, caller.Node, check.ServiceId);
            var removal = new Deregister { Node = caller.Node, ServiceIds = [.. ids] };
            await state.WriteAsync(context.Access, removal, context.Aborted, (now, authorized) =>
                new Batch { Commands = [.. LastingMaintenance.Save(now.Catalog, removal), authorized] });
        }

        await RespondAsync(context, caller);
    }

    private static IEnumerable<Command> LiftStaleHolds(StateView view, Register register) =>
        VersionHolds.Stale(view.Catalog, register).ToList() is [_, ..] ids
            ? [new Deregister { Node = register.Node.Name, CheckIds = [.. ids] }]
            : [];

    private static IEnumerable<CheckUpdate> StaleAliases(CatalogView catalog, HealthCheck check) => AliasCheckRunner.Stale(
        catalog, SidecarTranslator.WithSidecar(catalog, check.Node, check.ServiceId).SelectMany(id => catalog.ChecksOf(check.Node, id)));

    private static HealthCheck? AppCheck(ApiContext context, CatalogView catalog, WorkloadCaller caller, string id) =>
        WorkloadChecks.Of(catalog, caller.Node, id) is { } check && context.Includes(check.Namespace) ? check : null;

    /// <summary>0 when the service, its sidecar or its check is missing.</summary>
    private static ulong ModifyIndex(CatalogView catalog, string node, string id)
    {
        if (WorkloadChecks.Of(catalog, node, id) is null || catalog.Instance(node, id) is not { } service)
            return 0;
        var proxy = service.Kind == ServiceKind.Typical ? catalog.Instance(node, SidecarTranslator.IdOf(id)) : service;
        return proxy is null ? 0 : Math.Max(service.ModifyIndex, proxy.ModifyIndex);
    }

    private static void ThrowIfPod(StateView view, string node)
    {
        if (KubernetesCatalog.IsPod(view.Catalog.Node(node)))
            throw ApiException.BadRequest($"Node \"{node}\" is a Kubernetes pod: only konsul-controller registers its services");
    }

    private static void ThrowIfDeregistered(StateView view, WorkloadCaller caller, string id)
    {
        if (Tombstones.Exists(view, caller.Node, id, caller.Version.Since))
            throw new ApiException(410, "The instance was deregistered");
    }

    private static Task RespondAsync(ApiContext context, WorkloadCaller caller)
    {
        context.Http.Response.Headers[RegistrationVersion.NodeHeader] = caller.Node;
        context.Http.Response.Headers[RegistrationVersion.Header] = caller.Version.ToString();
        return context.EmptyAsync();
    }

    private async Task<StateView> ReadAsync(ApiContext context)
    {
        await state.BarrierAsync(context.Aborted);
        return state.View;
    }
}
