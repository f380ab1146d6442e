using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Queries;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.Kv;
using Konsul.Mesh.State.Network;
using Konsul.Mesh.State.Sessions;
using Konsul.Mesh.State.Transactions;

namespace Konsul.Mesh.Api.Authorization;

/// <summary>The permissions that a command needs, whichever API built it. A command that is not listed cannot come from a client.</summary>
public static class CommandPermissions
{
    /// <summary>Whether the command names objects whose owners must be looked up.</summary>
    public static bool DependsOnState(Command command) => command is Transaction transaction
        ? transaction.Operations.Any(operation => operation.Subject != TxnSubject.Key)
        : command is Register or Deregister or UpdateChecks or DestroySession or UpsertIntention or DeleteIntention or SetPreparedQuery
            or DeletePreparedQuery;

    public static void Require(RequestAccess access, StateView view, Command command)
    {
        // In the default namespace, such an ID would name the session of another.
        if (command is KvLock { Session: ['\0', ..] } || (command as Transaction)?.Operations.Any(o => o.Session is ['\0', ..]) == true)
            throw ApiException.BadRequest("invalid session: the ID begins with a NUL character");
        switch (command)
        {
            case Register register:
                CatalogPermissions.Require(access, view.Catalog, register);
                break;
            case Deregister deregister:
                CatalogPermissions.Require(access, view.Catalog, deregister);
                break;
            case UpdateChecks update:
                foreach (var check in update.Updates.Select(u => view.Catalog.Check(u.Node, u.CheckId)).OfType<HealthCheck>())
                    CatalogPermissions.RequireWrite(access, check);
                break;
            case Transaction transaction:
                foreach (var operation in transaction.Operations)
                    TransactionPermissions.Require(access, view.Catalog, operation);
                break;
            case KvDelete { Recurse: true } tree:
                access.RequireBelow(AclResource.Key, AclAccess.Write, tree.Key);
                break;
            case KvPurge { Recurse: true } tree:
                access.RequireBelow(AclResource.Key, AclAccess.Write, tree.Key);
                break;
            case SetConfigEntry set:
                ConfigPermissions.RequireWrite(access, set.Entry);
                break;
            case DeleteConfigEntry delete:
                ConfigPermissions.RequireWrite(access, delete.Kind, delete.Name);
                break;
            case ApplyConfigSet set:
                foreach (var part in set.Changes.Deletes.Concat<Command>(set.Changes.Writes))
                    Require(access, view, part);
                break;
            case SetPreparedQuery set:
                RequireQueries(access, set.Query, view.Queries.ById(set.Query.Id));
                break;
            case DeletePreparedQuery delete:
                RequireQueries(access, view.Queries.ById(delete.Id));
                break;
            default:
                var (resource, names) = WrittenBy(view, command);
                foreach (var name in names.OfType<string>())
                    access.Require(resource, AclAccess.Write, name);
                break;
        }
    }

    /// <summary>A name is null where the object does not exist.</summary>
    private static (AclResource, string?[]) WrittenBy(StateView view, Command command) => command switch
    {
        KvSet c => (AclResource.Key, [c.Key]),
        KvDelete c => (AclResource.Key, [c.Key]),
        KvLock c => (AclResource.Key, [c.Key]),
        KvUnlock c => (AclResource.Key, [c.Key]),
        KvRollback c => (AclResource.Key, [c.Key]),
        KvPurge c => (AclResource.Key, [c.Key]),
        CreateSession c => (AclResource.Session, [NamespacedKey.Of(c.Session.Namespace, c.Session.Node)]),
        DestroySession c => (AclResource.Session, [SessionNode(view, c.Key)]),
        UpsertIntention { Intention: var i } => (AclResource.Intention, [i.DestinationName, view.Intentions.ById(i.Id)?.DestinationName]),
        DeleteIntention { Id: { Length: > 0 } id } => (AclResource.Intention, [view.Intentions.ById(id)?.DestinationName]),
        DeleteIntention c => (AclResource.Intention, [c.DestinationName]),
        FireEvent c => (AclResource.Event, [c.Event.Name]),
        UpdateCoordinates c => (AclResource.Node, [.. c.Coordinates.Select(coordinate => coordinate.Node)]),
        _ => throw new InvalidOperationException($"{command.GetType().Name} has no permission rule."),
    };

    private static string? SessionNode(StateView view, string key) =>
        NamespacedKey.Split(key) is var (ns, id) && view.Sessions.Get(ns, id) is { } session ? NamespacedKey.Of(ns, session.Node) : null;

    private static void RequireQueries(RequestAccess access, params PreparedQuery?[] queries)
    {
        foreach (var query in queries.OfType<PreparedQuery>())
            QueryPermissions.RequireWrite(access, query);
    }
}
