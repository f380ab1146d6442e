using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Transactions;

namespace Konsul.Mesh.Server.Features.Transactions;

/// <summary>Converts request operations to state operations, with the same validation as the catalog endpoints.</summary>
internal static class TxnTranslator
{
    public static TxnOperation Translate(TransactionRequest body, string ns, string datacenter)
    {
        object?[] subjects = [body.Key, body.Node, body.Service, body.Check];
        if (subjects.Count(subject => subject is not null) != 1)
            throw ApiException.BadRequest("Request decode failed: an operation must have exactly one of KV, Node, Service and Check");
        return body switch
        {
            { Key: { } key } => Operation(TxnSubject.Key, key.Verb, key.Index) with
            {
                Key = NamespacedKey.Of(key.Namespace.Length > 0 ? key.Namespace : ns, PlainKey(key.Key)),
                Value = key.Value,
                Flags = key.Flags,
                Session = key.Session,
            },
            { Node: { Verb: var verb, Node: { } node } } =>
                Operation(TxnSubject.Node, verb, node.ModifyIndex) with { Node = NodeOf(node, datacenter, Writes(verb)) },
            { Service: { Verb: var verb, Node: var node, Service: { } service } } =>
                Operation(TxnSubject.Service, verb, service.ModifyIndex) with
                {
                    Service = ServiceOf(service, Required(node, "Service.Node"), ns, Writes(verb)),
                },
            { Check: { Verb: var verb, Check: { } check } } =>
                Operation(TxnSubject.Check, verb, check.ModifyIndex) with { Check = CheckOf(check, ns, Writes(verb)) },
            { Node: not null } => throw Missing("Node"),
            { Service: not null } => throw Missing("Service"),
            _ => throw Missing("Check"),
        };
    }

    private static TxnOperation Operation(TxnSubject subject, TxnVerb verb, ulong index) =>
        new() { Subject = subject, Verb = verb, Index = index };

    private static bool Writes(TxnVerb verb) => verb is TxnVerb.Set or TxnVerb.Cas;

    private static string PlainKey(string key) =>
        NamespacedKey.HeadLength(key) == 0 ? key : throw ApiException.BadRequest("Request decode failed: field \"KV.Key\" may not begin with a NUL character");

    private static Node NodeOf(NodeRequest body, string datacenter, bool writes)
    {
        if (body.Id.Length > 0 && !Guid.TryParse(body.Id, out _))
            throw ApiException.BadRequest("Invalid node ID: ID is not a UUID");
        if (body.Name.Length == 0 && (writes || body.Id.Length == 0))
            throw ApiException.BadRequest("Must provide node and address");
        if (writes)
        {
            if (body.Address.Length == 0)
                throw ApiException.BadRequest("Must provide node and address");
            if (Names.CheckName(body.Name) is { } wrong)
                throw ApiException.BadRequest($"Invalid node name: Node \"{JsonValues.Shown(body.Name)}\" {wrong}");
            ServiceTranslator.CheckAddress("Address", body.Address);
            ServiceTranslator.CheckMeta("Invalid Node Meta", body.Meta);
        }

        return new Node
        {
            Id = body.Id,
            Name = body.Name,
            Address = body.Address,
            Datacenter = datacenter,
            TaggedAddresses = body.TaggedAddresses,
            Meta = body.Meta,
        };
    }

    private static ServiceInstance ServiceOf(ServiceRequest body, string node, string requestNamespace, bool writes)
    {
        var ns = NamespaceOf(body.Namespace, requestNamespace);
        var service = writes
            ? ServiceTranslator.Translate(body, node, ns)
            : new ServiceInstance { Node = node, Id = Required(body.Id.Length > 0 ? body.Id : body.Name, "Service.ID"), Name = body.Name };
        return service.InNamespace(ns);
    }

    /// <summary>A check that is set without a service is the node's, and has no namespace.</summary>
    private static HealthCheck CheckOf(CheckRequest body, string requestNamespace, bool writes) =>
        CheckTranslator.Reported(body, Required(body.Node, "Check.Node"))
            .InNamespace(writes && body.ServiceId.Length == 0 ? "" : NamespaceOf(body.Namespace, requestNamespace));

    /// <summary>An operation's own namespace overrides the request's.</summary>
    private static string NamespaceOf(string own, string request) => own.Length > 0 ? NamespaceField.Resolve(own, "") : request;

    private static string Required(string value, string field) => value.Length > 0 ? value : throw Missing(field);

    private static ApiException Missing(string field) => ApiException.BadRequest($"Request decode failed: field \"{field}\" is missing");
}
