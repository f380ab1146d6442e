using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;

namespace Konsul.Mesh.Cli.Commands.Kv;

/// <summary>Sends KV operations in as few transactions as the limits allow.</summary>
internal sealed class KvBatch(Invocation run)
{
    private JsonArray _operations = [];
    private int _bytes;

    /// <summary>The number of operations that the server has confirmed.</summary>
    public int Committed { get; private set; }

    public async Task AddAsync(JsonObject operation)
    {
        var size = KvLimits.OperationSize(operation.Text("Key"), operation.Text("Value")) + operation.Text("Namespace").Length;
        if (_operations.Count == KvLimits.MaxOperations || _bytes + size > KvLimits.MaxTransactionBytes)
            await FlushAsync();
        _operations.Add((JsonNode)new JsonObject { ["KV"] = operation });
        _bytes += size;
    }

    public async Task FlushAsync()
    {
        if (_operations.Count == 0)
            return;
        run.Progress();
        var body = Encoding.UTF8.GetBytes(_operations.ToJsonString(KvLimits.Json));
        KvCommands.RequireStore(await run.Api.PutAsync("/v1/txn", body, run.Cancellation));
        Committed += _operations.Count;
        (_operations, _bytes) = ([], 0);
    }
}
