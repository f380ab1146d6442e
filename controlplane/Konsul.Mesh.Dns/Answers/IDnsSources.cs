using System.Net;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State;

namespace Konsul.Mesh.Dns.Answers;

/// <summary>
/// What DNS answers beyond nodes and services. Called on any thread, many at once, for each name that is not prepared yet; must only read the
/// view and return at once. Names come in lower case.
/// </summary>
public interface IDnsSources
{
    /// <summary>What may be told. Asked for every question; the same object for as long as it allows the same.</summary>
    IAclAuthorizer Authorizer { get; }

    /// <summary>Takes every query that is not for a recursor; null on a server.</summary>
    IDnsForwarder? Forwarder => null;

    /// <summary>Executes a prepared query for whom <see cref="Authorizer"/> stands; null when there is none of that name or id. Asked again after every
    /// change of the state.</summary>
    DnsQueryResult? Query(StateView view, string name);

    /// <summary>The ingress gateways that let callers in to a service. Asked again when any service changed.</summary>
    IEnumerable<ServiceInstance> IngressGateways(StateView view, string service);

    /// <summary>Whether there is another datacenter of that name. Asked for every question about one.</summary>
    bool IsDatacenter(string name);

    /// <summary>Lets another datacenter answer.</summary>
    /// <param name="datacenter">See above.</param>
    /// <param name="query">A whole message.</param>
    /// <param name="cancellation">Ends the wait.</param>
    /// <returns>A whole message; null when nobody there answers.</returns>
    Task<byte[]?> AskAsync(string datacenter, ReadOnlyMemory<byte> query, CancellationToken cancellation);

    /// <summary>The address that stands for a service in transparent mode; null when it has none. Asked again when any service changed.</summary>
    IPAddress? VirtualAddress(StateView view, string service);
}
