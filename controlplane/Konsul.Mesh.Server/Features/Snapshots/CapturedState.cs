using Konsul.Mesh.Formats;

namespace Konsul.Mesh.Server.Features.Snapshots;

/// <summary>A state in a temporary file. It refers to no view, so a slow download keeps no replaced rows in memory.</summary>
internal sealed class CapturedState(FileStream file, byte[] meta, ulong index) : IAsyncDisposable
{
    public ulong Index => index;

    public Task WriteArchiveAsync(Stream destination, CancellationToken cancellation) =>
        SnapshotArchive.WriteAsync(meta, file, destination, cancellation);

    public ValueTask DisposeAsync() => file.DisposeAsync();
}
