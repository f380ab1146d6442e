using System.Collections.Immutable;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.NodeAgent.Servers;
using Konsul.Mesh.Proxy.NodeAgent.Storage;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.Telemetry.Conditions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Proxy.NodeAgent.Local;

/// <summary>
/// The node's services and checks, which are the source of truth for the catalog, with the token that registered each service. A
/// registration is in a file before it is visible; check results and node data take effect even if they cannot be saved. Thread-safe.
/// </summary>
internal sealed class LocalCatalog
{
    /// <summary>It bounds the journal, and what a power failure can lose of the changes that nobody has synced.</summary>
    private static readonly TimeSpan FlushInterval = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();
    private readonly NodeFiles _files;
    private readonly ILogger _log;
    private readonly Condition _saving;
    private volatile ImmutableDictionary<string, string?> _tokens = [];
    private bool _isUnsaved;
    private bool _hasFailedToSave;
    private ulong _announced;

    /// <exception cref="StartupException">A file is damaged or from a newer version (65).</exception>
    public LocalCatalog(string directory, string node, ILogger? log = null)
    {
        (NodeName, _log) = (node, log ?? NullLogger.Instance);
        _saving = new Condition(_log, "disk", "Make `--cache-dir` writable, or free space on its disk. Until then, registrations fail.");
        _files = new NodeFiles(directory, _log);
        if (_files.Load() is not var (saved, tokens))
            return;
        _isUnsaved = _files.HasOutdatedResults;
        Predecessor = saved.Node.Meta.GetValueOrDefault(AgentNodes.InstanceKey);
        var renamed = saved with
        {
            Node = saved.Node with { Name = node },
            Services = [.. saved.Services.Select(s => s with { Node = node })],
            Checks = [.. saved.Checks.Select(c => c with { Node = node, Status = _isUnsaved ? CheckStatus.Critical : c.Status })],
        };
        if (Store.ApplyDecoded(1, renamed) is { Success: false } result)
            throw new StartupException(ExitCode.BadFile, $"cannot restore the node in {directory} as {node}: {result.Reason}");
        _tokens = tokens;
    }

    public string NodeName { get; }

    /// <summary>The agent instance that wrote the file; null for none.</summary>
    public string? Predecessor { get; }

    public StateStore Store { get; } = new();

    public CatalogView Catalog => Store.View.Catalog;

    /// <summary>Null before the first start has found an address.</summary>
    public Node? Node => Catalog.Node(NodeName);

    public Signal Changed { get; } = new();

    /// <summary>The latest change that registered one service and removed none of its checks.</summary>
    public PlainRegistration? LastPlainRegistration { get; private set; }

    /// <summary>Empty for the anonymous token, and null for the agent's own.</summary>
    public string? TokenOf(string serviceId) => _tokens.GetValueOrDefault(serviceId);

    /// <summary>Applies a command durably.</summary>
    /// <inheritdoc cref="ApplyWithoutSync"/>
    public ApplyResult Apply(Command command, Func<string, string?>? tokenOf = null)
    {
        var result = ApplyWithoutSync(command, tokenOf);
        Announce();
        Sync(command);
        return result;
    }

    /// <summary>Applies a command so that it survives this process, but not yet a power failure. Announce it afterwards.</summary>
    /// <param name="tokenOf">The token for each service that the command writes to; null to keep them.</param>
    /// <exception cref="ApiException">500: a registration or removal cannot be saved, and was not made.</exception>
    public ApplyResult ApplyWithoutSync(Command command, Func<string, string?>? tokenOf = null)
    {
        var written = tokenOf is null ? [] : ServicesWrittenBy(command).ToDictionary(id => id, tokenOf);
        var change = new NodeChange(CommandCodec.Encode(command), written);
        lock (_lock)
        {
            var (next, preview) = StateStore.Preview(Store.View, [command]);
            if (next is null)
                return preview;
            var tokens = change.ApplyTo(_tokens, command);
            if (tokens == _tokens && Node is not null && IndexesOf(next.Catalog) == IndexesOf(Catalog))
                return preview with { Index = Store.View.Index };
            var mustSave = tokens != _tokens || !ChangesOnlyOutputs(command);
            if (mustSave && !_files.TryAppend(change) && TrySnapshot(next.Catalog, tokens) is { } reason)
            {
                if (!MayStayUnsaved(command))
                    throw ApiException.Failed($"The agent cannot save its registrations: {reason}");
                MarkUnsaved(command, reason);
            }

            _tokens = tokens;
            if (command is Register { Services: [var service] } register && OnlyAdds(register, service.Id))
                LastPlainRegistration = new PlainRegistration(Store.View.Index + 1, service.Id);
            return Store.ApplyDecoded(Store.View.Index + 1, command);
        }
    }

    /// <summary>Sets <see cref="Changed"/>, unless the commands since the last call have had no effect.</summary>
    public void Announce()
    {
        var index = Store.View.Index;
        if (Interlocked.Exchange(ref _announced, index) != index)
            Changed.Set();
    }

    /// <summary>Waits until a command that has been applied is durable. Other commands can be applied meanwhile.</summary>
    /// <exception cref="ApiException">500: a registration or removal is in effect, but a power failure may undo it.</exception>
    public void Sync(Command applied)
    {
        if (_files.TrySync())
            return;
        lock (_lock)
        {
            if (TrySnapshot(Catalog, _tokens) is not { } reason)
                return;
            MarkUnsaved(applied, reason);
            if (!MayStayUnsaved(applied))
                throw ApiException.Failed($"The change is in effect, but the agent cannot save it: {reason}");
        }
    }

    /// <summary>Moves the journal into the snapshot, and saves what an earlier attempt could not.</summary>
    public void Flush()
    {
        // This keeps the journal's changes even if there is no room for a snapshot.
        _files.TrySync();
        lock (_lock)
        {
            if (_isUnsaved || _hasFailedToSave || _files.NeedsCompaction)
                TrySnapshot(Catalog, _tokens);
        }
    }

    public async Task FlushPeriodicallyAsync(TimeProvider time, CancellationToken cancellation)
    {
        // A flush also waits for any registration that waits for the disk. Only one that lasts is reported.
        var hanging = new Condition(_log, "disk", "Repair the disk of `--cache-dir`. The agent recovers by itself.") { IsError = true };
        using var timer = new PeriodicTimer(FlushInterval, time);
        while (await timer.WaitForNextTickAsync(cancellation))
        {
            hanging.Set("The disk does not respond, so registrations at this agent wait.");
            Flush();
            hanging.Clear();
        }
    }

    private static IEnumerable<string> ServicesWrittenBy(Command command) => command is Register register
        ? register.Services.Select(s => s.Id).Union(register.Checks.Select(c => c.ServiceId)).Where(id => id.Length > 0)
        : [];

    private static bool MayStayUnsaved(Command command) =>
        command is UpdateChecks or Register { Services.IsEmpty: true, Checks.IsEmpty: true };

    private bool OnlyAdds(Register register, string serviceId) => register.Checks.All(check => check.ServiceId == serviceId)
        && Catalog.ChecksOnly(NodeName, serviceId).All(old => register.Checks.Any(check => check.CheckId == old.CheckId));

    private void MarkUnsaved(Command command, string reason)
    {
        if (!_isUnsaved)
            _log.LogWarning("Cannot save the node's state, which still reaches the servers: {Reason}", reason);
        _isUnsaved = true;
        if (command is UpdateChecks)
            _files.MarkResultsOutdated();
    }

    /// <summary>The output of a check alone is not worth a disk write.</summary>
    private bool ChangesOnlyOutputs(Command command) => command is UpdateChecks { Updates: var updates }
        && updates.All(update => Catalog.Check(NodeName, update.CheckId)?.Status == update.Status);

    private (ulong, ulong, ulong, ulong) IndexesOf(CatalogView catalog) =>
        (catalog.NodeIndex(NodeName), catalog.NodesIndex, catalog.ServicesIndex, catalog.ChecksIndex);

    /// <returns>Why it failed, or null.</returns>
    private string? TrySnapshot(CatalogView catalog, ImmutableDictionary<string, string?> tokens)
    {
        var reason = _files.TrySnapshot(SavedNode.Of(catalog, NodeName, tokens));
        _isUnsaved &= reason is not null;
        _hasFailedToSave = reason is not null;
        _saving.Update(reason is null ? null : $"Cannot save the node's state: {reason}");
        return reason;
    }
}
