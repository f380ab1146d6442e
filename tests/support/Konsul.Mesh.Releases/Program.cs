using Konsul.Mesh.Releases.Recordings;

namespace Konsul.Mesh.Releases;

/// <summary>The recorder, which eng/release/record-release.sh runs.</summary>
internal static class Program
{
    private static async Task<int> Main(string[] arguments)
    {
        if (arguments is not [var commit, var folder, .. var names] || !PreviousRelease.All.Contains(commit))
        {
            var known = string.Join(", ", PreviousRelease.All);
            await Console.Error.WriteLineAsync($"Pass a commit that PreviousRelease.cs lists ({known}), a folder, and the archives.");
            return 64;
        }

        var recorder = new Recorder(new PreviousRelease(commit));
        foreach (var name in names.Length > 0 ? names : recorder.Names)
        {
            await recorder.RecordAsync(name, folder);
        }

        return 0;
    }
}
