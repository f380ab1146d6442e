using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Tables;

namespace Konsul.Mesh.State.Transactions;

/// <summary>Node, service and check operations, with the same semantics as the catalog commands.</summary>
internal sealed class CatalogOperations(StateDraft draft, TxnOutcome outcome)
{
    public void Do(TxnOperation operation)
    {
        var (what, index) = Find(operation);
        var delete = operation.Verb is TxnVerb.Delete or TxnVerb.DeleteCas;
        var cas = operation.Verb is TxnVerb.Cas or TxnVerb.DeleteCas;
        if (operation.Verb == TxnVerb.Get)
        {
            if (index is null)
            {
                outcome.Fail($"{what} doesn't exist");
            }
            else
            {
                Show(operation);
            }
        }
        else if (operation.Verb is not (TxnVerb.Set or TxnVerb.Cas or TxnVerb.Delete or TxnVerb.DeleteCas))
        {
            outcome.Fail($"unknown {operation.Subject} verb");
        }
        else if (cas && (index ?? 0) != operation.Index)
        {
            outcome.Fail($"failed to {(delete ? "delete" : "set")} {what}, index is stale");
        }
        else if (delete)
        {
            if (index is not null)
            {
                Delete(operation);
            }
        }
        else if (CatalogCommands.Apply(draft, Registration(operation)) is { Success: false } refused)
        {
            outcome.Fail(refused.Reason);
        }
        else
        {
            Show(operation);
        }
    }

    /// <summary>The target's description and ModifyIndex. The index is null if it does not exist.</summary>
    private (string What, ulong? Index) Find(TxnOperation operation) => operation switch
    {
        { Subject: TxnSubject.Node, Node: { } node } => ($"node \"{NameOf(node)}\"", draft.Catalog.Nodes.GetValueOrDefault(NameOf(node))?.ModifyIndex),
        { Subject: TxnSubject.Service, Service: { } service } =>
            ($"service \"{service.Id}\" on node \"{service.Node}\"", Find(service)?.ModifyIndex),
        { Subject: TxnSubject.Check, Check: { } check } =>
            ($"check \"{check.CheckId}\" on node \"{check.Node}\"", Find(check)?.ModifyIndex),
        _ => throw new ArgumentException("The operation has no node, service or check."),
    };

    private ServiceInstance? Find(ServiceInstance service) =>
        draft.Catalog.Instances.TryGetValue(new(service.Node, service.Id), out var found) && found.Namespace == service.Namespace ? found : null;

    private HealthCheck? Find(HealthCheck check) =>
        draft.Catalog.Checks.TryGetValue(new(check.Node, check.CheckId), out var found) && found.Namespace == check.Namespace ? found : null;

    /// <summary>A node may be named by its id alone.</summary>
    private string NameOf(Node node) => node.Name.Length > 0 || node.Id.Length == 0
        ? node.Name
        : draft.Catalog.Nodes.Select(n => n.Value).FirstOrDefault(n => n.Id == node.Id)?.Name ?? "";

    private void Delete(TxnOperation operation) => CatalogCommands.Apply(draft, operation switch
    {
        { Service: { } service } => new Deregister { Node = service.Node, ServiceIds = [service.Id] },
        { Check: { } check } => new Deregister { Node = check.Node, CheckIds = [check.CheckId] },
        _ => new Deregister { Node = NameOf(operation.Node!) },
    });

    private static Register Registration(TxnOperation operation) => operation switch
    {
        { Service: { } service } => new Register { Node = Bare(service.Node), SkipNodeUpdate = true, Services = [service] },
        { Check: { } check } => new Register { Node = Bare(check.Node), SkipNodeUpdate = true, Checks = [check] },
        _ => new Register { Node = operation.Node! },
    };

    private static Node Bare(string name) => new() { Name = name, Address = "" };

    private void Show(TxnOperation operation) => outcome.Add(operation switch
    {
        { Service: { } service } => new TxnResult(Service: draft.Catalog.Instances.GetValueOrDefault(new(service.Node, service.Id))),
        { Check: { } check } => new TxnResult(Check: draft.Catalog.Checks.GetValueOrDefault(new(check.Node, check.CheckId))),
        _ => new TxnResult(Node: draft.Catalog.Nodes.GetValueOrDefault(NameOf(operation.Node!))),
    });
}
