using System.Collections.Immutable;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Acl;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Transactions;

namespace Konsul.Mesh.Api.Authorization;

/// <summary>Each operation needs the same permissions as the standalone request. Tree and instance reads are filtered afterwards.</summary>
public static class TransactionPermissions
{
    /// <summary>One error for each operation that the token does not allow.</summary>
    public static ImmutableArray<TxnError> Refusals(RequestAccess access, CatalogView catalog, Transaction transaction)
    {
        var errors = ImmutableArray.CreateBuilder<TxnError>();
        for (var i = 0; i < transaction.Operations.Length; i++)
        {
            try
            {
                Require(access, catalog, transaction.Operations[i]);
            }
            catch (ApiException e) when (e.Status == 403)
            {
                errors.Add(new TxnError(i, e.Message));
            }
        }

        return errors.ToImmutable();
    }

    public static bool Sees(AclFilter sees, TxnResult result) => result switch
    {
        { Entry: { } entry } => sees.Key(entry),
        { Node: { } node } => sees.Node(node),
        { Service: { } service } => sees.Instance(service),
        { Check: { } check } => sees.Check(check),
        _ => true,
    };

    public static void Require(RequestAccess access, CatalogView catalog, TxnOperation operation)
    {
        switch (operation)
        {
            case { Subject: TxnSubject.Key }:
                RequireKey(access, operation);
                break;
            case { Verb: TxnVerb.Get }:
                access.Require(AclResource.Node, AclAccess.Read, NodeOf(catalog, operation));
                break;
            case { Verb: TxnVerb.Delete or TxnVerb.DeleteCas }:
                CatalogPermissions.Require(access, catalog, new Deregister
                {
                    Node = NodeOf(catalog, operation),
                    ServiceIds = operation.Service is { } service ? [service.Id] : [],
                    CheckIds = operation.Check is { } check ? [check.CheckId] : [],
                });
                break;
            default:
                CatalogPermissions.Require(access, catalog, new Register
                {
                    Node = operation.Node ?? new Node { Name = NodeOf(catalog, operation), Address = "" },
                    SkipNodeUpdate = operation.Node is null,
                    Services = operation.Service is { } put ? [put] : [],
                    Checks = operation.Check is { } reported ? [reported] : [],
                });
                break;
        }
    }

    private static void RequireKey(RequestAccess access, TxnOperation operation)
    {
        switch (operation.Verb)
        {
            case TxnVerb.GetTree:
                break;
            case TxnVerb.DeleteTree:
                access.RequireBelow(AclResource.Key, AclAccess.Write, operation.Key);
                break;
            default:
                access.Require(AclResource.Key, operation.IsRead ? AclAccess.Read : AclAccess.Write, operation.Key);
                break;
        }
    }

    /// <summary>An operation about a node may name it by its id alone.</summary>
    private static string NodeOf(CatalogView catalog, TxnOperation operation) => operation switch
    {
        { Service: { } service } => service.Node,
        { Check: { } check } => check.Node,
        { Node: { Name.Length: > 0 } node } => node.Name,
        _ => catalog.Nodes.FirstOrDefault(n => n.Id == operation.Node!.Id)?.Name ?? "",
    };
}
