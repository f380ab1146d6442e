using System.Buffers.Binary;
using System.Text;
using System.Text.Json;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Snapshots;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State.Cluster;

namespace Konsul.Mesh.Server.Features.Snapshots;

/// <summary>Lists and reads the <see cref="RestoreCopies"/> of all servers, this one included.</summary>
internal sealed class ClusterCopies(ServerContext server, RestoreCopies own)
{
    private const int ChunkBytes = 256 * 1024;

    public byte[] OnList(ReadOnlyMemory<byte> _) =>
        JsonSerializer.SerializeToUtf8Bytes(new RestoreCopyList { Copies = own.List() }, MeshJson.Default.RestoreCopyList);

    /// <param name="request">The offset (64 bits, little endian), and then the name.</param>
    /// <returns>Empty if the copy is gone.</returns>
    public byte[] OnRead(ReadOnlyMemory<byte> request)
    {
        var offset = BinaryPrimitives.ReadInt64LittleEndian(request.Span);
        if (own.PathOf(Encoding.UTF8.GetString(request.Span[sizeof(long)..])) is not { } path)
            return [];
        try
        {
            using var file = File.OpenHandle(path, share: FileShare.Read | FileShare.Delete);
            var chunk = new byte[ChunkBytes];
            var length = RandomAccess.Read(file, chunk, offset);
            return length == chunk.Length ? chunk : chunk[..length];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    public async Task<RestoreCopyList> ListAsync(CancellationToken cancellation)
    {
        var responses = await Task.WhenAll(Members().Select(async member =>
            (member.Name, Body: await CallAsync(member, PeerCallKind.ListRestoreCopies, default, cancellation))));
        var copies = responses.Where(response => !response.Body.IsEmpty)
            .SelectMany(response => JsonSerializer.Deserialize(response.Body.Span, MeshJson.Default.RestoreCopyList)!.Copies);
        return new RestoreCopyList
        {
            Copies = [.. copies.DistinctBy(copy => copy.Name).OrderBy(copy => copy.SavedAt).ThenBy(copy => copy.Index)],
            SilentServers = [.. responses.Where(response => response.Body.IsEmpty).Select(response => response.Name)],
        };
    }

    /// <returns>The archive, in a temporary file that is deleted on close.</returns>
    /// <exception cref="ApiException">404: no server has it. 503: a server that may have it does not respond.</exception>
    public async Task<FileStream> FetchAsync(string name, CancellationToken cancellation)
    {
        var list = await ListAsync(cancellation);
        var copy = list.Copies.FirstOrDefault(copy => copy.Name == name) ?? throw Missing(name, list.SilentServers);
        var file = StateArchive.ScratchFile(server.Settings.DataDirectory);
        try
        {
            while (file.Position < copy.Size)
                await file.WriteAsync(await ReadAsync(copy, file.Position, cancellation), cancellation);
            file.Position = 0;
            return file;
        }
        catch
        {
            await file.DisposeAsync();
            throw;
        }
    }

    private static ApiException Missing(string name, IReadOnlyList<string> silent) => silent.Count == 0
        ? ApiException.NotFound($"No server has a copy named \"{JsonValues.Shown(name)}\"")
        : new ApiException(503, $"No server that responds has that copy, and these do not: {string.Join(", ", silent)}");

    private IEnumerable<ServerMember> Members() => AnnouncedFeatures.Members(server.State.View);

    private async Task<ReadOnlyMemory<byte>> ReadAsync(RestoreCopy copy, long offset, CancellationToken cancellation)
    {
        byte[] request = [.. new byte[sizeof(long)], .. Encoding.UTF8.GetBytes(copy.Name)];
        BinaryPrimitives.WriteInt64LittleEndian(request, offset);
        foreach (var member in Members().Where(member => member.Name == copy.Server))
        {
            if (await CallAsync(member, PeerCallKind.ReadRestoreCopy, request, cancellation) is { IsEmpty: false } chunk)
                return chunk;
        }

        throw new ApiException(503, $"{copy.Server} did not send {copy.Path}");
    }

    private async Task<ReadOnlyMemory<byte>> CallAsync(
        ServerMember member, ushort kind, ReadOnlyMemory<byte> body, CancellationToken cancellation)
    {
        if (member.Name == server.State.NodeName)
            return server.PeerCalls[kind](body);
        return server.Peers is { } peers ? await peers.CallAsync(member, kind, body, cancellation) : default;
    }
}
