using Konsul.Mesh.Server.Http;
using Konsul.Mesh.TestKit;
using Microsoft.AspNetCore.Connections;

namespace Konsul.Mesh.Server.Tests.Http;

public sealed class ConnectionDrainTests
{
    /// <summary>On a busy machine the server was gone before it had looked at connections that it had just taken: their requests got no answer.</summary>
    [Fact]
    public async Task Empty_ConnectionIsTakenButNotServedYet_WaitsForIt()
    {
        var time = new ManualTimeProvider();
        using var drain = new ConnectionDrain(time);
        await using var connection = new DefaultConnectionContext();
        drain.Accept(connection);
        time.Advance(2 * ConnectionDrain.IdleAfter);

        var emptied = drain.EmptyAsync(CancellationToken.None);
        Assert.False(emptied.IsCompleted);
        await drain.ServeAsync(connection, _ => Task.CompletedTask);

        while (!emptied.IsCompleted)
        {
            time.Advance(TimeSpan.FromMilliseconds(10));
            await Task.Yield();
        }

        await emptied;
    }
}
