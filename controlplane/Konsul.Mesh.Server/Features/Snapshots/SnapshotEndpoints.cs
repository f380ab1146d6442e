using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Acl;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Server.Features.Snapshots;

/// <summary><c>/v1/snapshot</c>: saves and restores the whole state as one archive.</summary>
internal sealed class SnapshotEndpoints(ReplicatedState state, SnapshotRestore restore, string version, string scratch) : IEndpoints
{
    /// <summary>The largest uncompressed state that can be restored: 8 GiB.</summary>
    private const long MaxState = 8L * 1024 * 1024 * 1024;

    /// <summary>A snapshot contains all tokens, so it grants full access.</summary>
    private static readonly RouteRule Manages = RouteRule.Write(AclResource.Acl);

    public IEnumerable<ApiRoute> Routes => [new ApiRoute("/v1/snapshot").Get(Manages, SaveAsync).Put(Manages, RestoreAsync)];

    private async Task SaveAsync(ApiContext context)
    {
        if (context.Read.Consistency != "stale")
            await state.BarrierAsync(context.Aborted);
        var view = state.View;
        var response = context.Http.Response;
        response.ContentType = "application/x-gzip";
        context.SetReadHeaders(view.Index);
        await StateArchive.WriteAsync(view, state.Log.Status.Term, version, scratch, response.Body, context.Aborted);
    }

    private async Task RestoreAsync(ApiContext context)
    {
        if (context.Http.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } limit)
            limit.MaxRequestBodySize = null;
        try
        {
            await using var snapshot = await StateArchive.ReadAsync(context.Http.Request.Body, scratch, MaxState, context.Aborted);
            await restore.RunAsync(snapshot, context.Aborted);
        }
        catch (SnapshotRefusedException e)
        {
            throw ApiException.BadRequest($"The snapshot was rejected and nothing was restored: {e.Message}");
        }

        await context.EmptyAsync();
    }
}
