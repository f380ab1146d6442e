using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.Dns.Answers;

/// <param name="Answer">What to say.</param>
/// <param name="Stamp">For how long that holds.</param>
internal sealed record PreparedAnswer(Answer Answer, Stamp Stamp)
{
    /// <summary>For whom; set on what is kept.</summary>
    public IAclAuthorizer? Authorizer { get; init; }

    /// <summary>The datacenter that has to answer instead; null for this one.</summary>
    public string? Elsewhere { get; init; }

    /// <summary>For a prepared query that fails over: computes the answer. <see cref="Elsewhere"/> is empty then.</summary>
    public Func<CancellationToken, Task<Answer>>? Failover { get; init; }
}
