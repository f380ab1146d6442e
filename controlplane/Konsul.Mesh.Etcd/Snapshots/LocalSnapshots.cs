using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Etcd.Snapshots;

/// <summary>
/// The local directory: the newest snapshot as <c>snap-INDEX.snap</c> (content, then SHA-256), the log's ID, and a lock. Everything can be
/// refetched from etcd, so corrupt files are discarded.
/// </summary>
internal sealed class LocalSnapshots : IDisposable
{
    private const string Prefix = "snap-";
    private const string Suffix = ".snap";
    private const string Temporary = ".tmp";
    private const int LongestId = 1024;
    private readonly string _directory;
    private readonly FileStream _lock;

    /// <exception cref="IOException">Another process uses the directory.</exception>
    public LocalSnapshots(string directory)
    {
        _directory = directory;
        PrivateFiles.CreateDirectory(directory);
        var path = Path.Combine(directory, "lock");
        try
        {
            _lock = PrivateFiles.Lock(path);
        }
        catch (IOException e)
        {
            throw new IOException($"Cannot lock {path}; another process may be using it: {e.Message}", e);
        }

        Array.ForEach(Directory.GetFiles(directory, "*" + Temporary), File.Delete);
    }

    private string ClusterFile => Path.Combine(_directory, "cluster");

    public string Folder => _directory;

    /// <summary>Null when this directory has not been used yet.</summary>
    public string? ClusterId()
    {
        if (!File.Exists(ClusterFile))
        {
            return null;
        }

        using var file = File.OpenRead(ClusterFile);
        var text = new byte[LongestId];
        return Encoding.UTF8.GetString(text, 0, file.ReadAtLeast(text, LongestId, throwOnEndOfStream: false)).Trim();
    }

    public void SetClusterId(string id) => PrivateFiles.WriteLines(ClusterFile, [id]);

    /// <summary>The newest snapshot file, unverified.</summary>
    public (string Path, ulong Index)? Newest() =>
        Directory.GetFiles(_directory).Select(path => (Path: path, Index: IndexOf(path))).Where(f => f.Index is not null).OrderByDescending(f => f.Index)
            .Select(f => ((string, ulong)?)(f.Path, f.Index!.Value)).FirstOrDefault();

    /// <summary>Reads all of the file and checks it.</summary>
    /// <exception cref="InvalidDataException">The file is corrupt.</exception>
    public static LocalSnapshot Check(string path, ulong index)
    {
        using var file = File.OpenRead(path);
        var length = file.Length - SHA256.HashSizeInBytes;
        if (length < 0)
        {
            throw new InvalidDataException("the file is truncated");
        }

        byte[] digest;
        using (var body = new BodyStream(File.OpenRead(path), length))
        {
            digest = SHA256.HashData(body);
        }

        file.Position = length;
        var expected = new byte[SHA256.HashSizeInBytes];
        file.ReadExactly(expected);
        return digest.AsSpan().SequenceEqual(expected)
            ? new LocalSnapshot(path, index, length, Convert.ToHexStringLower(digest))
            : throw new InvalidDataException("checksum mismatch");
    }

    /// <summary>Writes a snapshot durably and deletes older ones.</summary>
    public async Task<LocalSnapshot> WriteAsync(ulong index, Func<Stream, Task> write)
    {
        var path = Path.Combine(_directory, string.Create(CultureInfo.InvariantCulture, $"{Prefix}{index:D20}{Suffix}"));
        long length = 0;
        var hash = "";
        await ReplaceAsync(path, async file =>
        {
            using var sha = SHA256.Create();
            await using (var hashing = new CryptoStream(file, sha, CryptoStreamMode.Write, leaveOpen: true))
            {
                await write(hashing);
            }

            length = file.Position;
            hash = Convert.ToHexStringLower(sha.Hash!);
            await file.WriteAsync(sha.Hash!);
        });
        foreach (var old in Directory.GetFiles(_directory, Prefix + "*" + Suffix).Where(f => IndexOf(f) < index))
        {
            File.Delete(old);
        }

        return new LocalSnapshot(path, index, length, hash);
    }

    public void Dispose() => _lock.Dispose();

    private static async Task ReplaceAsync(string path, Func<FileStream, Task> write)
    {
        var temporary = path + Temporary;
        try
        {
            await using (var file = PrivateFiles.Create(temporary, 256 * 1024))
            {
                await write(file);
                file.Flush(flushToDisk: true);
            }
        }
        catch
        {
            File.Delete(temporary);
            throw;
        }

        File.Move(temporary, path, overwrite: true);
    }

    private static ulong? IndexOf(string path)
    {
        var name = Path.GetFileName(path);
        return name.StartsWith(Prefix, StringComparison.Ordinal) && name.EndsWith(Suffix, StringComparison.Ordinal)
            && ulong.TryParse(name.AsSpan()[Prefix.Length..^Suffix.Length], NumberStyles.None, CultureInfo.InvariantCulture, out var index)
            ? index
            : null;
    }
}
