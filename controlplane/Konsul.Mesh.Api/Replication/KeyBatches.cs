using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Kv;

namespace Konsul.Mesh.Api.Replication;

/// <summary>Writes many keys in batches that stay well below the log's limit for an entry.</summary>
public static class KeyBatches
{
    private const int MaxCommands = 256;
    private const int MaxBytes = 256 << 10;

    /// <summary>JSON escapes a character into at most six bytes.</summary>
    private const int BytesPerCharacter = 6;

    public static Task ProposeInBatchesAsync(this ReplicatedState state, IEnumerable<Command> commands, CancellationToken cancellation) =>
        state.ProposeInBatchesAsync(commands, WritePriority.Ordinary, cancellation);

    public static async Task ProposeInBatchesAsync(
        this ReplicatedState state, IEnumerable<Command> commands, WritePriority minPriority, CancellationToken cancellation)
    {
        List<Command> batch = [];
        var bytes = 0;
        foreach (var command in commands)
        {
            var size = SizeOf(command);
            if (batch.Count == MaxCommands || bytes + size > MaxBytes)
                await FlushAsync();
            batch.Add(command);
            bytes += size;
        }

        await FlushAsync();

        async Task FlushAsync()
        {
            if (batch.Count > 0)
                await state.ProposeAsync(new Batch { Commands = [.. batch], MinPriority = minPriority }, cancellation);
            batch.Clear();
            bytes = 0;
        }
    }

    private static int SizeOf(Command command) => command switch
    {
        KvSet set => set.Value.Length + (BytesPerCharacter * set.Key.Length),
        KvDelete delete => BytesPerCharacter * delete.Key.Length,
        _ => 0,
    };
}
