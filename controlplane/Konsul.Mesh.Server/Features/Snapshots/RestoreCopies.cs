using System.Globalization;
using System.Text.RegularExpressions;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Contracts.Snapshots;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Snapshots;

/// <summary>
/// This server's snapshots of the states that restores replaced. The file names hold all that retention needs, and servers may share a
/// folder. The copy from before the first of several tries is the valuable one, so first tries are counted apart from the repeated ones.
/// </summary>
internal sealed partial class RestoreCopies(
    string directory, string datacenter, ReplicatedState state, TimeProvider time, ILogger<RestoreCopies> log)
{
    private const int KeptFirstTries = 3;
    private const int KeptRepeatedTries = 2;
    private const string TimeFormat = "yyyyMMdd'T'HHmmss'Z'";
    private static readonly TimeSpan SeriesGap = TimeSpan.FromHours(24);

    private readonly string _prefix = $"before-restore-{datacenter}-{state.NodeName}-";

    /// <summary>Oldest first.</summary>
    public List<RestoreCopy> List() => [.. Files().Select(Describe)];

    /// <summary>Null unless the name is that of one of this server's copies.</summary>
    public string? PathOf(string name) => Files().Find(copy => copy.File.Name == name)?.File.FullName;

    /// <summary>Not thread-safe.</summary>
    /// <exception cref="ApiException">500: the copy cannot be written.</exception>
    public async Task<RestoreCopy> SaveAsync(CancellationToken cancellation)
    {
        await state.BarrierAsync(cancellation);
        try
        {
            Directory.CreateDirectory(directory);
            foreach (var leftover in Files(".partial"))
                leftover.File.Delete();

            var copy = Next();
            await SnapshotFiles.SaveAsync(state, copy.File.FullName, cancellation);
            log.LogInformation("Saved the state from before a restore as {Path}", copy.File.FullName);
            DeleteSurplus();
            return Describe(copy);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw ApiException.Failed(
                $"Nothing was restored, because {state.NodeName} cannot first save the current state in {directory}: {e.Message} "
                + "Make room there, or send the restore to another server");
        }
    }

    [GeneratedRegex(@"^(?<number>[0-9]{1,9})-(?<time>[0-9]{8}T[0-9]{6}Z)(?<first>-first)?\.snap(?<suffix>.*)$")]
    private static partial Regex NameAfterPrefix();

    private CopyFile Next()
    {
        var (last, now) = (Files().LastOrDefault(), time.GetUtcNow());
        var isFirstTry = last is null || now - last.SavedAt >= SeriesGap;
        var (number, stamp) = ((last?.Number ?? 0) + 1, now.ToString(TimeFormat, CultureInfo.InvariantCulture));
        var name = $"{_prefix}{number}-{stamp}{(isFirstTry ? "-first" : "")}.snap";
        return new CopyFile(new FileInfo(Path.Combine(directory, name)), number, now, isFirstTry);
    }

    private void DeleteSurplus()
    {
        var byKind = Files().ToLookup(copy => copy.IsFirstTry);
        foreach (var copy in byKind[true].SkipLast(KeptFirstTries).Concat(byKind[false].SkipLast(KeptRepeatedTries)))
        {
            try
            {
                copy.File.Delete();
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                log.LogWarning("Failed to delete {Path}: {Reason}", copy.File.FullName, e.Message);
            }
        }
    }

    /// <summary>In the order of saving, which a clock that was set back does not change.</summary>
    private List<CopyFile> Files(string suffix = "")
    {
        var files = Directory.Exists(directory) ? new DirectoryInfo(directory).GetFiles($"{_prefix}*") : [];
        return [.. files.Select(file => Parse(file, suffix)).OfType<CopyFile>().OrderBy(copy => copy.Number)];
    }

    private CopyFile? Parse(FileInfo file, string suffix)
    {
        var parts = NameAfterPrefix().Match(file.Name[_prefix.Length..]).Groups;
        var hasTime = DateTimeOffset.TryParseExact(
            parts["time"].Value, TimeFormat, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var savedAt);
        return hasTime && parts["suffix"].Value == suffix
            ? new CopyFile(file, int.Parse(parts["number"].Value, CultureInfo.InvariantCulture), savedAt, parts["first"].Success)
            : null;
    }

    private RestoreCopy Describe(CopyFile copy) => new()
    {
        Name = copy.File.Name,
        Server = state.NodeName,
        Path = copy.File.FullName,
        SavedAt = copy.SavedAt,
        Index = StateArchive.ReadOrigin(copy.File.FullName).Index,
        Size = copy.File.Exists ? copy.File.Length : 0,
        FirstTry = copy.IsFirstTry,
    };

    private sealed record CopyFile(FileInfo File, int Number, DateTimeOffset SavedAt, bool IsFirstTry);
}
