using System.Collections.Immutable;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Net;
using Konsul.Mesh.State.Catalog;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Api.Features.Registration;

/// <summary>
/// Syncs the configuration files' registrations to the catalog. Their IDs are saved in the data directory, so removed definitions are
/// deregistered even across a restart, and other registrations are left alone.
/// </summary>
public sealed class DeclaredRegistration(
    ReplicatedState state, Func<StaticDefinitions> declared, string dataDirectory, ILogger<DeclaredRegistration> log) : IDisposable
{
    private const string Service = "service ";
    private const string Check = "check ";
    private readonly string _path = Path.Combine(dataDirectory, "declared");
    private readonly SemaphoreSlim _turn = new(1, 1);

    /// <exception cref="ApiException">The state machine or log rejected the write; existing registrations remain.</exception>
    public async Task EnsureAsync(CancellationToken cancellationToken)
    {
        await _turn.WaitAsync(cancellationToken);
        try
        {
            await declared().Initial.EnsureAsync(state, cancellationToken);
            var register = declared().On(state.OwnNode);
            ImmutableHashSet<string> now = [.. register.Services.Select(s => Service + s.Id), .. register.Checks.Select(c => Check + c.CheckId)];
            ImmutableHashSet<string> before = File.Exists(_path) ? [.. File.ReadLines(_path)] : [];
            if (before.IsEmpty && now.IsEmpty)
                return;

            // Save both old and new IDs first, so that a crash midway loses track of none.
            if (!now.IsSubsetOf(before))
                Remember(before.Union(now));
            if (!now.IsEmpty)
                await state.ProposeAsync(register, cancellationToken);
            var gone = before.Except(now);
            var (services, checks) = (Ids(gone, Service), Ids(gone, Check));

            // Without any IDs, this would deregister the whole node.
            if (!services.IsEmpty || !checks.IsEmpty)
                await state.ProposeAsync(new Deregister { Node = state.NodeName, ServiceIds = services, CheckIds = checks }, cancellationToken);

            if (!gone.IsEmpty)
                Remember(now);
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <summary>Syncs in the background and logs failures.</summary>
    public async Task FollowAsync()
    {
        try
        {
            await EnsureAsync(CancellationToken.None);
        }
        catch (ApiException e)
        {
            log.LogError("Failed to apply the configuration files: {Reason}", e.Message);
        }
    }

    public void Dispose() => _turn.Dispose();

    private static ImmutableArray<string> Ids(IEnumerable<string> lines, string kind) =>
        [.. lines.Where(l => l.StartsWith(kind, StringComparison.Ordinal)).Select(l => l[kind.Length..]).Order(StringComparer.Ordinal)];

    private void Remember(IEnumerable<string> lines)
    {
        var temporary = _path + ".new";
        PrivateFiles.WriteLines(temporary, lines);
        File.Move(temporary, _path, overwrite: true);
    }
}
