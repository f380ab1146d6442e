using System.Globalization;

namespace Konsul.Mesh.Raft.Host.Storage;

/// <summary>
/// Keeps <see cref="HardState.CatchUpTo"/> as an empty file named <c>catch-up-TERM-INDEX</c>. A name cannot be torn, and earlier releases
/// can still open the directory, which they could not if the log had a new kind of record.
/// </summary>
internal static class CatchUpFile
{
    /// <returns>The default if there is none. After a crash in <see cref="Write"/> there may be two, and the later one counts.</returns>
    public static EntryId Read(LogDirectory directory) =>
        directory.Files.List(directory.Path).Select(Parse).Aggregate(default(EntryId), (a, b) => a.IsBefore(b) ? b : a);

    /// <param name="target">The default deletes the file.</param>
    public static void Write(LogDirectory directory, EntryId target)
    {
        if (target != default)
        {
            var name = string.Create(CultureInfo.InvariantCulture, $"catch-up-{target.Term}-{target.Index}");
            using var file = directory.Files.Create(directory.FileOf(name));
            file.Sync();
            directory.Sync();
        }

        foreach (var name in directory.Files.List(directory.Path).Where(name => Parse(name) != default && Parse(name) != target))
        {
            directory.Files.Delete(directory.FileOf(name));
        }

        directory.Sync();
    }

    private static EntryId Parse(string name) =>
        name.Split('-') is ["catch", "up", var termText, var indexText]
        && ulong.TryParse(termText, NumberStyles.None, CultureInfo.InvariantCulture, out var term)
        && ulong.TryParse(indexText, NumberStyles.None, CultureInfo.InvariantCulture, out var index)
            ? new EntryId(term, index)
            : default;
}
