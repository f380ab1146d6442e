using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Server.Features.ConfigEntries;
using Konsul.Mesh.State;
using Konsul.Mesh.State.ConfigEntries;

namespace Konsul.Mesh.Server.Features.Intentions;

/// <summary>Writes and deletes single intentions, unless that would also remove a restriction which the request does not name.</summary>
/// <remarks>The decision is made before the command is proposed, so every release applies the log alike.</remarks>
internal sealed class IntentionWrites(ReplicatedState state, TimeProvider time)
{
    private readonly EntryWrites _entries = new(state, time);

    /// <summary>An entry's JWT requirement does not extend to the intentions of a more specific entry.</summary>
    /// <exception cref="ApiException">409: it would free a new or denied source from the JWT of a wildcard entry.</exception>
    public static void RefuseExemption(ApiContext context, StateView view, Intention intention)
    {
        var existing = view.Intentions.Get(intention.SourceName, intention.DestinationName);
        var isFreeAlready = existing is not null && !IsDeny(existing);
        if (IsDeny(intention) || isFreeAlready)
        {
            return;
        }

        var requiring = Intention.PatternsOf(intention.DestinationName).FirstOrDefault(name => EntryWithJwt(view, name) is not null);
        if (requiring is null || requiring == intention.DestinationName)
        {
            return;
        }

        if (context.Query.Has("replace"))
        {
            context.Warn("The intention frees its source from the JWT that a wildcard entry requires. Delete the intention to undo that");
            return;
        }

        var advice = existing is null
            ? "Write a service-intentions entry with that JWT instead"
            : "Delete the deny to restore what applied before it";
        throw new ApiException(
            409,
            $"The intention {PairOf(intention)} would free its source from the JWT that a wildcard entry requires. {advice}, or add the "
            + "parameter replace (--replace) to free it");
    }

    /// <param name="intention">With the ID of an existing intention, it moves that one to its own source and destination.</param>
    /// <exception cref="ApiException">409: it would drop permissions, another intention or a JWT requirement.</exception>
    public async Task UpsertAsync(ApiContext context, Intention intention)
    {
        await state.BarrierAsync(context.Aborted);
        var view = state.View;
        var origin = view.Intentions.ById(intention.Id);
        var occupant = view.Intentions.Get(intention.SourceName, intention.DestinationName);
        if (origin is not null && occupant is not null && origin.Id != occupant.Id)
        {
            throw new ApiException(409, $"There is already an intention {PairOf(occupant)}");
        }

        var dropsPermissions = (origin ?? occupant) is { Permissions.IsEmpty: false } && intention.Action == IntentionAction.Allow;
        if (dropsPermissions && !context.Query.Has("replace"))
        {
            throw new ApiException(
                409,
                $"The intention {PairOf(origin ?? intention)} has Permissions, which the action allow would erase. To erase them, add the "
                + "parameter replace, or delete the intention first");
        }

        var leavesEntry = origin is not null && origin.DestinationName != intention.DestinationName;
        if (leavesEntry && EntryWithJwt(view, origin!.DestinationName) is { Sources: [_] })
        {
            throw LastSource(origin);
        }

        RefuseExemption(context, view, intention);
        var command = new UpsertIntention { Intention = intention };
        await _entries.WriteAsync(context, command, (ServiceIntentions.KindWord, intention.DestinationName));
    }

    /// <param name="command">Names the intention by its ID, or by its source and destination.</param>
    /// <exception cref="ApiException">409: the entry would lose its JWT requirement.</exception>
    public async Task DeleteAsync(ApiContext context, DeleteIntention command)
    {
        while (true)
        {
            await state.BarrierAsync(context.Aborted);
            var view = state.View;
            var intention = view.Intentions.ById(command.Id) ?? view.Intentions.Get(command.SourceName, command.DestinationName);
            var key = (ServiceIntentions.KindWord, intention?.DestinationName ?? command.DestinationName);
            if (intention is null || EntryWithJwt(view, intention.DestinationName) is not { } entry)
            {
                await _entries.WriteAsync(context, command, key);
                return;
            }

            context.Access.Require(AclResource.Intention, AclAccess.Write, entry.Name);
            var others = entry.Sources.RemoveAll(source => source.Key() == intention.SourceName);
            if (others.IsEmpty)
            {
                throw LastSource(intention);
            }

            // A check-and-set of the whole entry, so that concurrent deletions cannot remove the last source between them.
            var write = ConfigEndpoints.CommandOf(entry with { Sources = others }, time.GetUtcNow()) with { Cas = entry.ModifyIndex };
            if ((await _entries.WriteAsync(context, write, key)).CasHeld)
            {
                return;
            }
        }
    }

    private static ServiceIntentions? EntryWithJwt(StateView view, string destination) =>
        view.Config.Find(ServiceIntentions.KindWord, destination) is ServiceIntentions { Jwt: not null } entry ? entry : null;

    private static bool IsDeny(Intention intention) => intention is { Action: IntentionAction.Deny, Permissions.IsEmpty: true };

    private static string PairOf(Intention intention) => $"{intention.SourceName} => {intention.DestinationName}";

    private static ApiException LastSource(Intention intention) => new(
        409,
        $"The intention {PairOf(intention)} is the last of an entry that requires a JWT, and the requirement would go with it. Deny the "
        + $"source instead, or remove both with `konsulctl config delete service-intentions '{intention.DestinationName}'`");
}
