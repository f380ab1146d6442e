using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.Agent;
using Konsul.Mesh.Api.Features.HealthChecks;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Features.Workloads;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Hosting;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.NodeAgent.Configuration;
using Konsul.Mesh.State.Catalog;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.NodeAgent.Local;

/// <summary>The node with what runs on it: the servers' check runners and agent endpoints, over the local catalog.</summary>
internal sealed class LocalNode : IAsyncDisposable
{
    private readonly LocalCatalog _local;
    private readonly HealthCheckService _checks;
    private readonly DeclaredRegistration _declared;
    private readonly ProgramContext _context;
    private volatile AgentOptions _options;
    private string _instance = "";

    public LocalNode(ProgramContext context, AgentOptions options, string directory, LocalCatalog local, LocalApi api)
    {
        (_context, _options, _local) = (context, options, local);
        var loggers = context.Logging.Factory;
        var state = api.StateOf(local.Store, command => Task.FromResult(local.Apply(command)));
        var reports = new TtlFiles(directory, context.Time, loggers.CreateLogger<TtlFiles>());
        _checks = new HealthCheckService(
            state, local.NodeName, MayRun, context.Time, SystemRandom.Instance, loggers, runScripts: true, reports);
        _declared = new DeclaredRegistration(
            api.StateOf(local.Store, command => Task.FromResult(local.Apply(command, _options.DeclaredTokens.GetValueOrDefault))),
            () => _options.Declared, directory, loggers.CreateLogger<DeclaredRegistration>());
    }

    /// <inheritdoc cref="AgentOptions.RegistrationToken"/>
    public string? RegistrationToken => _options.RegistrationToken;

    private ImmutableSortedDictionary<string, string> Meta => _options.Meta.SetItem(AgentNodes.InstanceKey, _instance);

    /// <summary>Finds the node's address, registers what the configuration defines, and resumes the TTLs.</summary>
    /// <returns>That address.</returns>
    public async Task<HostAddress> StartAsync(int httpPort, ILogger log, CancellationToken cancellation)
    {
        string? address;
        while ((address = _options.Address ?? (await LocalAddress.TowardsAsync(_options.Servers, cancellation))?.ToString()
            ?? _local.Node?.Address) is null)
        {
            log.LogWarning("Cannot determine the node's address: no server address is resolvable and routable.");
            await Task.Delay(TimeSpan.FromSeconds(2), _context.Time, cancellation);
        }

        // Two hosts with one name get different IDs, and an agent without a directory keeps its ID.
        var id = new Guid(SHA256.HashData(Encoding.UTF8.GetBytes($"agent/{_local.NodeName}/{address}")).AsSpan(0, 16));
        _instance = AgentInstance.Of(_options.Http.Host, httpPort);
        var node = new Node { Id = id.ToString("D"), Name = _local.NodeName, Address = address, Meta = Meta };
        try
        {
            _local.Apply(new Register { Node = node with { Datacenter = _local.Node?.Datacenter ?? "" } });
            await _declared.EnsureAsync(cancellation);
        }
        catch (ApiException e)
        {
            throw new StartupException(e.Status == 500 ? ExitCode.Unavailable : ExitCode.Usage, e.Message, e);
        }

        // Before the first sync, which would publish the saved status.
        await _checks.Ttl.RestoreAsync(_local.Catalog.Checks(_local.NodeName));
        return _options.Address is null ? HostAddress.Detected(address, _options.Servers) : HostAddress.Configured(address);
    }

    public Task ResumeChecksAsync() => _checks.ResumeAsync();

    public void SetDatacenter(string datacenter) => _local.Apply(new Register { Node = _local.Node! with { Datacenter = datacenter } });

    /// <summary>Applies changed service and check definitions, and node metadata.</summary>
    public void Reload(AgentOptions options)
    {
        _options = options;
        _local.Apply(new Register { Node = _local.Node! with { Meta = Meta } });
        _declared.EnsureAsync(CancellationToken.None).GetAwaiter().GetResult();
    }

    public IEndpoints[] Endpoints(LocalScope request)
    {
        var (state, datacenter) = (request.State, request.Settings.Datacenter);
        var scope = new AgentScope(state, new WorkloadChecks());
        var ttl = new TtlRouter(state, _ => _checks.Ttl, (_, _) => Task.CompletedTask);
        return
        [
            new AgentServiceEndpoints(state, scope, workloads: null, request.Queries, datacenter, _options.RunsScripts),
            new AgentCheckEndpoints(state, scope, workloads: null, ttl, _options.RunsScripts),
            new AgentHealthEndpoints(state, scope, datacenter),
            new MaintenanceEndpoints(state, scope),
            new AgentTokenEndpoints(request.Settings, request.Acl, _local.NodeName),
        ];
    }

    public async ValueTask DisposeAsync()
    {
        await _checks.DisposeAsync();
        _declared.Dispose();
    }

    /// <summary>A saved script check does not run once scripts have been turned off.</summary>
    private bool MayRun(HealthCheck check, Node? node) =>
        check.Type != CheckKind.Script || _options.RunsScripts || _options.Declared.Checks.Any(c => c.CheckId == check.CheckId);
}
