using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.Contracts.Snapshots;
using Konsul.Mesh.Model.Acl;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Server.Features.Snapshots;

/// <summary><c>/v1/snapshot</c> saves and restores the whole state as one archive. <see cref="SnapshotRoutes"/> undo a restore.</summary>
internal sealed class SnapshotEndpoints(
    ReplicatedState state, SnapshotRestore restore, ClusterCopies copies, string version, string scratch) : IEndpoints
{
    /// <summary>The largest uncompressed state that can be restored: 8 GiB.</summary>
    private const long MaxState = 8L * 1024 * 1024 * 1024;

    private const string ArchiveType = "application/x-gzip";

    /// <summary>A snapshot contains all tokens, so it grants full access.</summary>
    private static readonly RouteRule Manages = RouteRule.Write(AclResource.Acl);

    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute("/v1/snapshot").Get(Manages, SaveAsync).Put(Manages, RestoreAsync),
        new ApiRoute(SnapshotRoutes.List.Path).Get(Manages, ListCopiesAsync),
        new ApiRoute(SnapshotRoutes.Download.Prefix, "Missing name of the copy") { Sensitive = true }
            .Get(Manages, DownloadCopyAsync)
            .Post(Manages, RestoreCopyAsync),
    ];

    private async Task SaveAsync(ApiContext context)
    {
        if (context.Read.Consistency != "stale")
            await state.BarrierAsync(context.Aborted);
        var view = state.View;
        var response = context.Http.Response;
        response.ContentType = ArchiveType;
        context.SetReadHeaders(view.Index);
        await StateArchive.WriteAsync(view, state.Log.Status.Term, version, response.Body, context.Aborted);
    }

    private async Task RestoreAsync(ApiContext context)
    {
        if (context.Http.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } limit)
            limit.MaxRequestBodySize = null;
        await RestoreFromAsync(context.Http.Request.Body, context);
        await context.EmptyAsync();
    }

    private async Task ListCopiesAsync(ApiContext context) =>
        await context.JsonAsync(await copies.ListAsync(context.Aborted), MeshJson.Default.RestoreCopyList);

    private async Task DownloadCopyAsync(ApiContext context)
    {
        await using var archive = await copies.FetchAsync(context.Parameter, context.Aborted);
        var response = context.Http.Response;
        (response.ContentType, response.ContentLength) = (ArchiveType, archive.Length);
        await archive.CopyToAsync(response.Body, context.Aborted);
    }

    private async Task RestoreCopyAsync(ApiContext context)
    {
        await using var archive = await copies.FetchAsync(context.Parameter, context.Aborted);
        await context.JsonAsync(await RestoreFromAsync(archive, context), MeshJson.Default.RestoreCopy);
    }

    private async Task<RestoreCopy> RestoreFromAsync(Stream archive, ApiContext context)
    {
        try
        {
            await using var snapshot = await StateArchive.ReadAsync(archive, scratch, MaxState, context.Aborted);
            var copy = await restore.RunAsync(snapshot, context.Warn, context.Aborted);
            context.Http.Response.Headers[SnapshotHeaders.CopyServer] = Uri.EscapeDataString(copy.Server);
            context.Http.Response.Headers[SnapshotHeaders.CopyName] = Uri.EscapeDataString(copy.Name);
            return copy;
        }
        catch (SnapshotRefusedException e)
        {
            throw ApiException.BadRequest($"The snapshot was rejected and nothing was restored: {e.Message}");
        }
    }
}
