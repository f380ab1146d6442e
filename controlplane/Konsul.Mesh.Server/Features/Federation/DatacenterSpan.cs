using System.Text.Json;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>
/// <c>?datacenters=all</c> appends the lists of the other datacenters, nearest first. <c>?datacenters=nearest</c> responds with the first
/// of them that is not empty, starting with the local one.
/// </summary>
internal sealed class DatacenterSpan(DatacenterDirectory directory, RequestForwarder forwarder, TimeProvider time)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    public void Apply(ApiContext context)
    {
        var mode = context.Query.Value("datacenters");
        if (mode is not ("all" or "nearest"))
            throw ApiException.BadRequest($"Invalid datacenters: \"{JsonValues.Shown(mode)}\" must be all or nearest");
        if (context.Read.MinIndex > 0)
            throw ApiException.BadRequest("Conflicting flags: datacenters and index; each datacenter has its own index");
        context.Extend = local => ExtendAsync(context, local, isAll: mode == "all");
    }

    private static List<JsonElement> Items(ReadOnlyMemory<byte> list) => [.. JsonElement.Parse(list.Span).EnumerateArray()];

    private async Task<ReadOnlyMemory<byte>> ExtendAsync(ApiContext context, ReadOnlyMemory<byte> local, bool isAll)
    {
        var items = Items(local);
        if (!isAll && items.Count > 0)
            return local;
        using var deadline = new Deadline(Timeout, time, context.Aborted);
        var calls = directory.Names.Skip(1).Select(name => (Name: name, List: FetchAsync(context, name, deadline.Token))).ToList();
        var missing = new List<string>();
        foreach (var (name, list) in calls.TakeWhile(_ => isAll || items.Count == 0))
        {
            if (await list is { } found)
                items.AddRange(found);
            else
                missing.Add(name);
        }

        await deadline.CancelAsync();
        await Task.WhenAll(calls.Select(c => c.List));
        if (missing.Count > 0)
        {
            context.Http.Response.Headers["X-Konsul-Missing-Datacenters"] = string.Join(',', missing);
            context.Warn($"left out {string.Join(", ", missing)}: unreachable, or the token is not valid there");
        }

        return context.Render(w => w.WriteList(items, static (writer, item) => item.WriteTo(writer)));
    }

    private async Task<List<JsonElement>?> FetchAsync(ApiContext context, string datacenter, CancellationToken cancellation)
    {
        try
        {
            return directory.Find(datacenter) is { MayBeReachable: true }
                ? Items(await forwarder.FetchAsync(context, datacenter, cancellation))
                : null;
        }
        catch (Exception e) when (SignedClient.IsFailure(e))
        {
            return null;
        }
    }
}
