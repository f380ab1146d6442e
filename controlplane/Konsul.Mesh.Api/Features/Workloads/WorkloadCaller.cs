using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Api.Features.Workloads;

/// <summary>A proxy that maintains its own registration, as its request headers describe it.</summary>
public sealed record WorkloadCaller(string Node, RegistrationVersion Version)
{
    /// <summary>Null for any other client of the agent API.</summary>
    public static WorkloadCaller? Of(ApiContext context)
    {
        var headers = context.Http.Request.Headers;
        if (!headers.TryGetValue(RegistrationVersion.Header, out var text))
            return null;
        var node = headers[RegistrationVersion.NodeHeader].ToString();
        if (Names.CheckName(node) is { } reason)
            throw ApiException.BadRequest($"Invalid {RegistrationVersion.NodeHeader} header: {reason}");
        return new WorkloadCaller(
            node,
            RegistrationVersion.Parse(text) ?? throw ApiException.BadRequest($"Invalid {RegistrationVersion.Header} header: must be N:N"));
    }
}
