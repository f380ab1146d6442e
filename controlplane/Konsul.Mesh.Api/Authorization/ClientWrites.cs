using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.ConfigEntries;

namespace Konsul.Mesh.Api.Authorization;

/// <summary>
/// The path of a client's write to tenant data, on every API: the command is authorized, confined, and proposed if it has an effect.
/// </summary>
public static class ClientWrites
{
    /// <summary>Adds the server's own bookkeeping, such as tombstones, to an authorized command.</summary>
    public delegate Command Extension(StateView view, Command authorized);

    /// <summary>Like <see cref="TryWriteAsync"/>, but a failure other than a lost CAS throws.</summary>
    public static async Task<ApplyResult> WriteAsync(
        this ReplicatedState state, RequestAccess access, Command command, CancellationToken cancellation, Extension? extend = null)
    {
        var result = await state.TryWriteAsync(access, command, cancellation, extend);
        return result is { Success: false, CasHeld: true } ? throw ReplicatedState.Refused(result) : result;
    }

    /// <exception cref="Errors.ApiException">403: the token does not allow the command. 5xx: the log is unavailable.</exception>
    public static async Task<ApplyResult> TryWriteAsync(
        this ReplicatedState state, RequestAccess access, Command command, CancellationToken cancellation, Extension? extend = null)
    {
        var readsOwners = access.IsChecked && CommandPermissions.DependsOnState(command);
        if (readsOwners)
            await state.BarrierAsync(cancellation);
        var view = state.View;
        CommandPermissions.Require(access, view, command);
        if (command is ConfigCommand change)
            command = change with { Stamp = access.Attribute(change.Stamp) };
        if (readsOwners && state.IsServer)
            command = CheckTargets.Confine(access, view, InstanceAddresses.Pin(view.Catalog, command));
        return await state.TryProposeAsync(extend?.Invoke(view, command) ?? command, cancellation, readsOwners ? view : null);
    }
}
