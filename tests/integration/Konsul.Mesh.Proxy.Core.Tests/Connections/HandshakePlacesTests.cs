using Konsul.Mesh.Proxy.Core.Connections;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Core.Tests.Connections;

public sealed class HandshakePlacesTests
{
    [Fact]
    public async Task Enter_BeyondTheRate_WaitsAndWhoGivesUpUsesNoneOfIt()
    {
        var time = new ManualTimeProvider();
        using var places = new HandshakePlaces(new ProxyEngineOptions { MaxHandshakesPerSecond = 2 }, time);
        using var limit = new CancellationTokenSource();

        var storm = Enumerable.Range(0, 100).Select(_ => places.EnterAsync(Stream.Null, limit.Token).AsTask()).ToList();
        Assert.Equal(2, storm.Count(t => t.IsCompleted));
        await limit.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(storm));

        var next = places.EnterAsync(Stream.Null, default).AsTask();
        Assert.False(next.IsCompleted);
        time.Advance(TimeSpan.FromSeconds(0.5));
        await next.WaitAsync(Eventually.DefaultTimeout);
    }
}
