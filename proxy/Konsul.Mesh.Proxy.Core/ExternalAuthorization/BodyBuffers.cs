using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Buffers;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.ExternalAuthorization;

/// <summary>Reads the start of request bodies ahead of forwarding them, within one memory limit for the proxy.</summary>
internal sealed class BodyBuffers(BufferBudget budget, TimeProvider time)
{
    private const long MaxBytes = 32 * 1024 * 1024;
    private const int FirstSize = 1024;

    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(30);

    private long _held;

    /// <summary>Encoding a check copies the body several times, so bodies get a small part of a memory limit.</summary>
    private long Limit => budget.IsLimited ? Math.Min(MaxBytes, budget.MemoryLimit / 32) : MaxBytes;

    /// <summary>Reads <paramref name="count"/> bytes, or all if there are fewer, and leaves them to be read again.</summary>
    public async Task<(ReadOnlyMemory<byte> Bytes, LocalReply? Failure)> PeekAsync(RequestContext request, int count)
    {
        using var deadline = new Deadline(ReadTimeout, time, request.Aborted);
        var (buffer, length, reserved) = (Array.Empty<byte>(), 0, 0);
        try
        {
            for (var read = -1; read != 0 && length < count; length += read)
            {
                if (length == buffer.Length)
                {
                    reserved = Math.Min(count, Math.Max(FirstSize, 2 * length));
                    if (Interlocked.Add(ref _held, reserved - length) > Limit)
                        return (default, LocalReply.Overloaded(request, hasBody: true, budget));
                    Array.Resize(ref buffer, reserved);
                }

                read = await request.Body.ReadAsync(buffer.AsMemory(length), deadline.Token);
            }

            request.Body.Unread(new Lease(this, buffer, length));
            reserved = 0;
            return (buffer.AsMemory(0, length), null);
        }
        catch (BadHttpRequestException e) when (e.StatusCode == StatusCodes.Status413PayloadTooLarge)
        {
            return (default, LocalReply.BodyTooLarge);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            var status = deadline.HasExpired ? StatusCodes.Status408RequestTimeout : StatusCodes.Status400BadRequest;
            var flag = request.Aborted.IsCancellationRequested ? ResponseFlag.DC : ResponseFlag.DPE;
            return (default, new(status, flag, "incomplete request body"));
        }
        finally
        {
            Interlocked.Add(ref _held, -reserved);
        }
    }

    private sealed class Lease(BodyBuffers owner, byte[] buffer, int length) : MemoryStream(buffer, 0, length)
    {
        private int _reserved = buffer.Length;

        protected override void Dispose(bool disposing)
        {
            Interlocked.Add(ref owner._held, -Interlocked.Exchange(ref _reserved, 0));
            base.Dispose(disposing);
        }
    }
}
