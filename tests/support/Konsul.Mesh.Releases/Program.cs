using Konsul.Mesh.Releases.Recordings;

namespace Konsul.Mesh.Releases;

/// <summary>The recorder, which eng/release/record-release.sh runs.</summary>
internal static class Program
{
    private static async Task<int> Main(string[] arguments)
    {
        if (arguments is not [var commit, var folder] || !PreviousRelease.All.Contains(commit))
        {
            var known = string.Join(", ", PreviousRelease.All);
            await Console.Error.WriteLineAsync($"Pass a commit that PreviousRelease.cs lists ({known}), and a folder.");
            return 64;
        }

        await new Recorder(new PreviousRelease(commit), folder).RecordAsync();
        return 0;
    }
}
