using System.Buffers;
using System.Buffers.Binary;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.InFlight;
using Konsul.Mesh.Etcd.Protocol;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Server.Features.EtcdGateway;

/// <summary>
/// Keeps a gRPC call within the memory budgets. gRPC reads a message before its handler runs and sends the response afterwards, so the
/// leases must be taken and kept around it.
/// </summary>
internal sealed class EtcdCallMemory(RequestMemory memory)
{
    /// <summary>A message starts with a flag and its length.</summary>
    private const int PrefixBytes = 5;

    private static readonly PathString KvService = $"/{KV.Descriptor.FullName}";

    private Transfer? _upload;

    public static async Task InvokeAsync(HttpContext http, RequestDelegate next, RequestMemory memory, int maxMessage)
    {
        using (memory)
        {
            var call = new EtcdCallMemory(memory);
            http.Features.Set(call);
            if (!http.Request.Path.StartsWithSegments(KvService))
            {
                await next(http);
            }
            else if (await call.TryReserveAsync(http, maxMessage))
            {
                await next(http);
                using var download = call.MessageRead().Exchange.AwaitClient(memory.ResultBytes);
                await http.Response.CompleteAsync();
            }
        }
    }

    /// <summary>Tells that the call no longer waits for its client's message.</summary>
    public RequestMemory MessageRead()
    {
        _upload?.Dispose();
        _upload = null;
        return memory;
    }

    /// <returns>Zero if the request has no message. Nothing is consumed.</returns>
    private static async Task<long> PeekLengthAsync(HttpContext http)
    {
        var read = await http.Request.BodyReader.ReadAtLeastAsync(PrefixBytes, http.RequestAborted);
        var prefix = read.Buffer.Slice(0, Math.Min(PrefixBytes, read.Buffer.Length)).ToArray();
        http.Request.BodyReader.AdvanceTo(read.Buffer.Start);
        return prefix.Length == PrefixBytes ? BinaryPrimitives.ReadUInt32BigEndian(prefix.AsSpan(1)) : 0;
    }

    /// <returns>False if the call was refused.</returns>
    private async Task<bool> TryReserveAsync(HttpContext http, int maxMessage)
    {
        var length = Math.Min(await PeekLengthAsync(http), maxMessage);
        try
        {
            await memory.ReserveBodyAsync(length);
        }
        catch (ApiException e)
        {
            var status = EtcdErrors.Of(e).Status;
            http.Response.ContentType = "application/grpc";
            http.Response.Headers.GrpcStatus = status.StatusCode.ToString("D");
            http.Response.Headers.GrpcMessage = status.Detail;
            return false;
        }

        _upload = memory.Exchange.AwaitClient(length);
        return true;
    }
}
