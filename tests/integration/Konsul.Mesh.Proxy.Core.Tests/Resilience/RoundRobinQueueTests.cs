using Konsul.Mesh.Net;

namespace Konsul.Mesh.Proxy.Core.Tests.Resilience;

public sealed class RoundRobinQueueTests
{
    [Theory]
    [InlineData(false, "a1 b1 c1 a2 b2 a3")]
    [InlineData(true, "c1 b2 a3 b1 a2 a1")]
    public void Clients_TakeTurns(bool isNewestFirst, string expected)
    {
        var queue = new RoundRobinQueue<char, string>(isNewestFirst);
        Array.ForEach("a1 a2 a3 b1 b2 c1".Split(' '), item => queue.Add(item[0], item));

        Assert.Equal(('a', 3, 6), (queue.BusiestClient, queue.ClientCount, queue.Count));
        Assert.Equal(expected, Drain(queue));
    }

    [Fact]
    public void Remove_TakesAnItemOnce_AndItsClientWithTheLast()
    {
        var queue = new RoundRobinQueue<char, string>();
        var only = queue.Add('a', "a1");
        queue.Add('b', "b1");

        Assert.Equal((true, false), (queue.Remove('a', only), queue.Remove('a', only)));
        Assert.Equal(['b'], queue.Clients);
        Assert.Equal("b1", Drain(queue));
    }

    private static string Drain(RoundRobinQueue<char, string> queue)
    {
        List<string> items = [];
        while (queue.TryDequeue(out var item))
        {
            items.Add(item);
        }

        return string.Join(' ', items);
    }
}
