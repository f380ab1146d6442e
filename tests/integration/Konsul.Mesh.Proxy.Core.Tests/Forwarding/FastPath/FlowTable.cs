using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;

/// <summary>
/// The admission queue's table of flows. Flows share its entries by a random hash, so about one route in a thousand passes for another.
/// A test that needs two routes to be treated differently rules that out here.
/// </summary>
/// <param name="sidecars">Those that use the budget. Each request passes all of them.</param>
internal sealed class FlowTable(BufferBudget budget, params Sidecar[] sidecars)
{
    private const int Entries = 1024;

    public void ForgetSmallFlows() => SmallFlows().ForEach(flow => flow.IsSmall = false);

    /// <summary>
    /// Finds a path whose flows, one in each sidecar, share no entry with each other or with an earlier small request.
    /// A small response marks the entries that a path uses. The marks are removed again.
    /// </summary>
    /// <param name="requests">How many the sidecars have had so far.</param>
    public async Task<string> FindUnsharedPathAsync(MessageStream client, int requests)
    {
        await EndedAsync(requests);
        var earlier = SmallFlows();
        for (var letter = 'a'; letter <= 'z'; letter++)
        {
            var path = $"/{letter}";
            await client.RequestAsync($"GET {path} HTTP/1.1\r\nHost: app\r\n\r\n");
            await EndedAsync(++requests);
            var marked = SmallFlows().Except(earlier).ToList();
            marked.ForEach(flow => flow.IsSmall = false);
            if (marked.Count == sidecars.Length)
            {
                return path;
            }
        }

        throw new InvalidOperationException("No path has flows of its own.");
    }

    /// <summary>A request marks its flow as it ends.</summary>
    private Task EndedAsync(int requests) => Task.WhenAll(sidecars.Select(sidecar => sidecar.EndedAsync(requests)));

    private List<RequestFlow> SmallFlows() =>
        [.. Enumerable.Range(0, Entries).Select(budget.Admission.FlowOf).Where(flow => flow.IsSmall)];
}
