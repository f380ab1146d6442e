using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Core.Tests.Requests;

public sealed class ActiveRequestsTests
{
    private static readonly TimeSpan Limit = Eventually.DefaultTimeout;
    private readonly ActiveRequests _requests = new();

    [Fact]
    public void AbortWhere_ReachesThoseThatRunAndNoOthers()
    {
        var all = Enumerable.Range(0, 5).Select(_ => new Request()).ToArray();
        foreach (var request in all)
        {
            _requests.Enter(request);
        }

        _requests.Leave(all[1]);
        _requests.Leave(all[4]);
        _requests.AbortWhere(_ => true);

        Assert.Equal([1, 0, 1, 1, 0], all.Select(r => r.Aborts));
        Assert.Equal(3, _requests.Count);
    }

    [Fact]
    public void AThousandRequestsOneAfterTheOther_LeaveNothingBehind()
    {
        for (var i = 0; i < 1000; i++)
        {
            var (first, second) = (new Request(), new Request());
            _requests.Enter(first);
            _requests.Enter(second);
            _requests.Leave(first);
            _requests.Leave(second);
        }

        Assert.Equal(0, _requests.Count);
    }

    /// <summary>Regression: a caller hung because the previous request's abort hit a stream that had since been reused.</summary>
    [Fact]
    public async Task Abort_Slow_DoesNotHitTheNextRequestOnTheStream()
    {
        var left = false;
        var leftDuringAbort = true;
        Thread? leaving = null;
        var request = new Request();
        request.OnAbort = () =>
        {
            leaving = new Thread(() =>
            {
                _requests.Leave(request);
                Volatile.Write(ref left, true);
            });
            leaving.Start();
            SpinWait.SpinUntil(() => leaving.ThreadState.HasFlag(ThreadState.WaitSleepJoin) || Volatile.Read(ref left), Limit);
            leftDuringAbort = Volatile.Read(ref left);
        };
        _requests.Enter(request);

        await Task.Run(() => _requests.AbortWhere(_ => true), TestContext.Current.CancellationToken);

        Assert.False(leftDuringAbort);
        Assert.True(leaving!.Join(Limit));
        Assert.Equal(0, _requests.Count);
    }

    private sealed class Request : IActiveRequest
    {
        public int Slot { get; set; }

        public int Aborts { get; private set; }

        public Action? OnAbort { get; set; }

        public bool IsOverdue { get; set; }

        public ByteCounts TakeUnreportedBytes() => default;

        public OpenRequest Describe() => throw new NotSupportedException();

        public bool IsAllowedBy(RequestPermissions permissions) => true;

        public void Abort(ResponseFlag reason)
        {
            Aborts++;
            OnAbort?.Invoke();
        }
    }
}
