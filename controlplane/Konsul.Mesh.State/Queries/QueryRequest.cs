using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.State.Queries;

/// <summary>The caller's parameters for executing a prepared query.</summary>
public sealed record QueryRequest
{
    /// <summary>This server's datacenter.</summary>
    public required string Datacenter { get; init; }

    /// <summary>The catalog node that stands for the asker; what <c>_agent</c> means.</summary>
    public string OwnNode { get; init; } = "";

    /// <summary>Beats the query's own; empty keeps it.</summary>
    public string Near { get; init; } = "";

    /// <summary>At most so many instances; 0 for all.</summary>
    public int Limit { get; init; }

    /// <summary>Which instances the asker may know of; the others are as if they were not there.</summary>
    public Func<ServiceInstance, bool> Sees { get; init; } = static _ => true;

    /// <summary>Ask for what accepts mTLS for the service, whatever the query says.</summary>
    public bool Connect { get; init; }
}
