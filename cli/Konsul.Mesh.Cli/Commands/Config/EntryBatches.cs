using System.Text.Json;
using Konsul.Mesh.Cli.ConfigFiles;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.History;

namespace Konsul.Mesh.Cli.Commands.Config;

/// <summary>Divides config entries into the sets that one request each can write.</summary>
internal static class EntryBatches
{
    /// <summary>The servers' limit. One that refuses a larger body may close the connection before its response is read.</summary>
    public const int MaxRequestBytes = 512 * 1024;

    /// <summary>The servers' limit.</summary>
    private const int MaxEntries = 1024;

    /// <summary>Keeps the order, and fills each set before it begins the next.</summary>
    public static List<List<EntryChange>> Split(List<EntryChange> steps)
    {
        // Each entry of a set but the first adds one comma to the entries, and one to the indexes.
        const int Commas = 2;
        var envelope = Request([], []).Length;
        var capacity = MaxRequestBytes - envelope + Commas;

        var sets = new List<List<EntryChange>>();
        var used = 0;
        foreach (var step in steps)
        {
            var bytes = Request([step], [step.Cas]).Length - envelope + Commas;
            if (sets.Count == 0 || sets[^1].Count == MaxEntries || used + bytes > capacity)
            {
                sets.Add([]);
                used = 0;
            }

            sets[^1].Add(step);
            used += bytes;
        }

        return sets;
    }

    /// <summary>The body that writes a set if its entries still have these indexes.</summary>
    public static byte[] Request(List<EntryChange> set, List<ulong> indexes)
    {
        var request = new ApplyRequest
        {
            Entries = set.ConvertAll(step => ConfigCommands.ToJson(step.After!)),
            Cas = set.Select(step => step.Key).Zip(indexes).ToDictionary(),
        };
        return JsonSerializer.SerializeToUtf8Bytes(request, MeshJson.Default.ApplyRequest);
    }
}
