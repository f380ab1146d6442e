using System.IO.Compression;
using Konsul.Mesh.Api.InFlight;
using Konsul.Mesh.Api.Json;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Api.Http;

/// <summary>
/// Sends a body at the pace of its client, with one batch in memory. A large batch needs a lease, which is returned after each batch, so
/// that slow readers take turns with the others. A body of one batch gets a Content-Length, and a longer one is chunked.
/// </summary>
internal sealed class ResponseSender(HttpContext http, RequestMemory memory, SteppedBody body) : IDisposable
{
    /// <summary>Kestrel copies all of a write into its pool, however slowly the client reads.</summary>
    private const int SegmentBytes = 16 * 1024;

    /// <summary>Leased until a batch's size is known. It holds a value of the default limit in base64.</summary>
    private const int ExpectedBatchBytes = 1024 * 1024;

    /// <summary>The window, hash table and buffers of one gzip stream.</summary>
    private const int CompressorBytes = 384 * 1024;

    private readonly BodyBatches _batches = new(body);
    private MemoryLease? _lease;

    /// <summary>Writes the first batch. Until this has returned, a failure can still get its own status.</summary>
    public async ValueTask PrepareAsync()
    {
        _batches.WriteNext();
        if (_batches.Current.Length > RequestMemory.SmallResultBytes)
        {
            var size = _batches.Capacity;
            _lease = memory.Budgets.Responses.TryLease(memory.Exchange, size);
            if (_lease is null)
            {
                // A waiting request must hold nothing, so the batch is written again in its turn.
                _batches.Rewind();
                await WriteInTurnAsync(size);
            }
        }

        if (!_batches.IsLast)
        {
            body.LookAhead?.Invoke();
        }
    }

    public Task SendAsync(bool prefersGzip) => _batches.IsLast ? SendWholeAsync(prefersGzip) : SendChunkedAsync(prefersGzip);

    public void Dispose()
    {
        _batches.Dispose();
        _lease?.Dispose();
    }

    private async Task SendWholeAsync(bool prefersGzip)
    {
        var (response, content) = (http.Response, _batches.Current);
        if (prefersGzip && content.Length >= BodyCompression.Threshold)
        {
            content = BodyCompression.Compress(content.Span);
            response.Headers.ContentEncoding = "gzip";
            _batches.Drop();
            _lease?.Resize(content.Length);
        }

        response.ContentLength = content.Length;
        if (content.Length > SegmentBytes)
        {
            await WriteAsync(response.Body, content);
        }
        else if (!content.IsEmpty)
        {
            await response.Body.WriteAsync(content, http.RequestAborted);
        }
    }

    /// <summary>Without room for another compressor the body is sent as it is, which every client accepts.</summary>
    private async Task SendChunkedAsync(bool prefersGzip)
    {
        using var compressor = prefersGzip ? memory.Budgets.Compressors.TryLease(memory.Exchange, CompressorBytes) : null;
        if (compressor is null)
        {
            await SendBatchesAsync(http.Response.Body);
            return;
        }

        http.Response.Headers.ContentEncoding = "gzip";
        await http.Response.StartAsync(http.RequestAborted);
        var gzip = new GZipStream(http.Response.Body, CompressionLevel.Fastest, leaveOpen: true);
        try
        {
            await SendBatchesAsync(gzip);
        }
        finally
        {
            using var transfer = memory.Exchange.AwaitClient();
            await gzip.DisposeAsync();
        }
    }

    private async Task SendBatchesAsync(Stream destination)
    {
        await WriteAsync(destination, _batches.Current);
        while (!_batches.IsLast)
        {
            var expected = Math.Max(_batches.Capacity, ExpectedBatchBytes);
            _batches.Drop();
            _lease?.Dispose();

            // A client that keeps up would otherwise have the thread until the end of the body.
            await Task.Yield();
            await WriteInTurnAsync(expected);
            await WriteAsync(destination, _batches.Current);
        }
    }

    private async ValueTask WriteInTurnAsync(int expectedBytes)
    {
        _lease = await memory.Budgets.Responses.LeaseAsync(memory.Exchange, expectedBytes, http.RequestAborted);
        _batches.WriteNext();
        _lease.Resize(_batches.Capacity);
    }

    private async Task WriteAsync(Stream destination, ReadOnlyMemory<byte> content)
    {
        for (var sent = 0; sent < content.Length; sent += SegmentBytes)
        {
            using var transfer = memory.Exchange.AwaitClient();
            await destination.WriteAsync(content.Slice(sent, Math.Min(SegmentBytes, content.Length - sent)), http.RequestAborted);
        }
    }
}
