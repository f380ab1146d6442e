using Konsul.Mesh.Releases.Recordings;

namespace Konsul.Mesh.Releases;

/// <summary>The recorder, which eng/release/record-release.sh runs.</summary>
internal static class Program
{
    private static async Task<int> Main(string[] arguments)
    {
        if (arguments is not [var folder, .. var names] || names.Except(Recorder.Names).Any())
        {
            await Console.Error.WriteLineAsync($"Pass a folder, and any of these archives: {string.Join(", ", Recorder.Names)}.");
            return 64;
        }

        foreach (var name in names.Length > 0 ? names : Recorder.Names)
        {
            await Recorder.RecordAsync(name, folder);
        }

        return 0;
    }
}
