using Konsul.Mesh.Proxy.Core.Tests;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Settings.Tests.Harness;

/// <summary>The budgets of a mesh's engines, each under the chart's memory limit for its kind.</summary>
internal sealed class EngineMemories : IAsyncDisposable
{
    private readonly List<EngineMemory> _all = [];

    /// <param name="verb"><c>sidecar</c> or <c>gateway</c>.</param>
    public BufferBudget Add(string verb)
    {
        var memory = new EngineMemory(verb);
        _all.Add(memory);
        return memory.Budget;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var memory in _all)
        {
            await memory.DisposeAsync();
        }
    }
}
