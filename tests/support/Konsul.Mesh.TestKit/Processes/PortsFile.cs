using System.Text.Json;

namespace Konsul.Mesh.TestKit.Processes;

/// <summary>The file in which a program says where it listens.</summary>
public static class PortsFile
{
    /// <summary>Waits until <paramref name="process"/> has written all of <paramref name="keys"/> to <paramref name="path"/>.</summary>
    public static Task<IReadOnlyDictionary<string, int>> ReadAsync(string path, ProgramProcess process, params string[] keys) =>
        ReadAsync(path, process, keys, null, null, default);

    /// <summary>Polls every 2 ms, for a start that is timed.</summary>
    public static Task<IReadOnlyDictionary<string, int>> ReadPromptlyAsync(
        string path, ProgramProcess process, string[] keys, TimeSpan timeout, CancellationToken cancellation) =>
        ReadAsync(path, process, keys, timeout, TimeSpan.FromMilliseconds(2), cancellation);

    private static async Task<IReadOnlyDictionary<string, int>> ReadAsync(
        string path, ProgramProcess process, string[] keys, TimeSpan? timeout, TimeSpan? interval, CancellationToken cancellation)
    {
        IReadOnlyDictionary<string, int> ports = new Dictionary<string, int>();
        await Eventually.PollAsync(
            $"{process.Name} writes its ports",
            () =>
            {
                process.ThrowIfEnded();
                if (!File.Exists(path))
                {
                    return Task.FromResult<string?>(process.StateText());
                }

                // Not the serializer, whose first use would add to a timed start.
                using var json = JsonDocument.Parse(File.ReadAllBytes(path));
                ports = json.RootElement.EnumerateObject().ToDictionary(p => p.Name, p => p.Value.GetInt32());
                return Task.FromResult(keys.All(ports.ContainsKey) ? null : $"{path} holds {string.Join(", ", ports.Keys)}");
            },
            timeout, interval, cancellation);
        return ports;
    }
}
