using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Http;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Server.Features.Audit;

/// <summary>One line of the audit log (docs/guides/audit.md).</summary>
/// <param name="Id">Shared by the records of one request.</param>
/// <param name="Http">Gives the source, the mesh identity and the trace ID.</param>
/// <param name="Scope">Gives the actor and the resources.</param>
/// <param name="Method">The HTTP method, or <c>gRPC</c>.</param>
/// <param name="Path">Without query and secrets.</param>
/// <param name="Result">One of the constants.</param>
internal readonly record struct AuditRecord(long Id, HttpContext Http, AuditScope Scope, string Method, string Path, string Result)
{
    public const string Started = "started";
    public const string Success = "success";
    public const string Denied = "denied";
    public const string Failed = "failed";
    public const string Unknown = "unknown";

    /// <summary>The HTTP or gRPC status; null if there is none.</summary>
    public int? Status { get; init; }

    public QueryParameters? Query { get; init; }

    public string? Namespace { get; init; }

    /// <summary>The datacenter that the request was forwarded to.</summary>
    public string? ForwardedTo { get; init; }
}
