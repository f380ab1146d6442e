using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Errors;
using Konsul.Mesh.Server.Http;

namespace Konsul.Mesh.Server.Features.Workloads;

/// <summary>A proxy that maintains its own registration, as its request headers describe it.</summary>
internal sealed record WorkloadCaller(string Node, RegistrationVersion Version)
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
