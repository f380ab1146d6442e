using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Transport.Tests.Loops;

public sealed class DetachedTests
{
    [Fact]
    public async Task ManyAtOnce_ThatChangeThreadsAndFollowEachOther_KeepTheirOwnState()
    {
        var ends = Enumerable.Range(0, 2000).Select(_ => new TaskCompletionSource<int>()).ToArray();

        for (var i = 0; i < ends.Length; i++)
        {
            _ = CountAsync(i, 20, ends[i]);
        }

        Assert.Equal(Enumerable.Range(40, ends.Length), await Task.WhenAll(ends.Select(e => e.Task)).WaitAsync(TestKit.Eventually.DefaultTimeout));
    }

    private static async Detached CountAsync(int count, int left, TaskCompletionSource<int> end)
    {
        if (left == 0)
        {
            end.SetResult(count);
            return;
        }

        await Task.Yield();
        count++;
        await Task.Yield();
        _ = CountAsync(count + 1, left - 1, end);
    }
}
