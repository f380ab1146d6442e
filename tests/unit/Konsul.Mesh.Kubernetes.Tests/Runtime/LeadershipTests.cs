using System.Net;
using System.Text.Json.Nodes;
using System.Threading.Channels;
using k8s;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Kubernetes.Tests.Webhooks;
using Konsul.Mesh.TestKit;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Kubernetes.Tests.Runtime;

public sealed class LeadershipTests : IReconciler, IAsyncDisposable
{
    private const string Key = "namespaces/system/leases/konsul-controller";
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private readonly ManualTimeProvider _time = new();
    private readonly FakeObjectStore _store = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly IKubernetes _client;
    private readonly TaskCompletionSource<CancellationToken> _term = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task _running = Task.CompletedTask;

    public LeadershipTests() => _client = _store.CreateClient();

    private string? Holder => JsonNode.Parse(_store[Key]).TextAt("spec", "holderIdentity");

    [Theory]
    [InlineData("""{}""")]
    [InlineData("""{"spec": {"leaseDurationSeconds": 15}}""")]
    [InlineData("""{"spec": {"holderIdentity": ""}}""")]
    public async Task Lease_WithoutAHolder_IsTakenAtOnceAndReleasedAtExit(string lease)
    {
        await StartAsync(lease);
        Assert.NotEmpty(Holder!);

        await _stop.CancelAsync();
        await _running;
        Assert.Equal("", Holder);
    }

    [Fact]
    public async Task Lease_OfAnotherReplica_IsTakenAfterItsDurationOnTheLocalClock()
    {
        var began = _time.GetUtcNow();
        var term = StartAsync(
            """{"spec": {"holderIdentity": "other", "leaseDurationSeconds": 40, "renewTime": "2001-01-01T00:00:00.000000Z"}}""");

        await _time.AdvanceUntilAsync("it leads", Second, () => term.IsCompletedSuccessfully);

        Assert.True(_time.GetUtcNow() - began >= 40 * Second);
    }

    [Fact]
    public async Task SlowRequests_NeitherPreventNorEndATerm()
    {
        var requests = Channel.CreateUnbounded<TaskCompletionSource>();
        _store.Delay = () =>
        {
            var response = new TaskCompletionSource();
            requests.Writer.TryWrite(response);
            return _stop.IsCancellationRequested ? Task.CompletedTask : response.Task;
        };
        var term = StartAsync("{}");

        await RespondSlowlyAsync();
        for (var writes = 0; writes < 10; writes++)
        {
            await RespondSlowlyAsync();

            // The term's deadline, and the pause before the next renewal.
            await Eventually.TrueAsync(() => _time.ArmedTimers == 2, () => _time.ArmedTimers);
            _time.Advance(Second);
        }

        Assert.False((await term).IsCancellationRequested);

        async Task RespondSlowlyAsync()
        {
            var response = await requests.Reader.ReadAsync().AsTask().WaitAsync(Eventually.DefaultTimeout);
            _time.Advance(2 * Second);
            response.SetResult();
        }
    }

    [Fact]
    public async Task FailingRenewals_EndTheTermBeforeTheLeaseExpires()
    {
        var term = await StartAsync("{}");
        _store.BeforeWrite = _ => HttpStatusCode.InternalServerError;

        _time.Advance(9 * Second);
        Assert.False(term.IsCancellationRequested);
        _time.Advance(Second);
        Assert.True(term.IsCancellationRequested);
    }

    [Fact]
    public async Task Lease_TakenByAnotherReplica_EndsTheTermAndIsNotReleased()
    {
        var term = await StartAsync("{}");
        await Eventually.TrueAsync(() => _time.ArmedTimers == 2, () => _time.ArmedTimers);

        _store[Key] = """{"spec": {"holderIdentity": "other"}}""";
        _time.Advance(Second);
        await Eventually.TrueAsync(() => term.IsCancellationRequested, () => Holder);
        await _stop.CancelAsync();
        await _running;

        Assert.Equal("other", Holder);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        _stop.Dispose();
        _client.Dispose();
    }

    Task IReconciler.RunAsync(CancellationToken cancellationToken)
    {
        _term.TrySetResult(cancellationToken);
        return Task.Delay(Timeout.Infinite, cancellationToken);
    }

    private Task<CancellationToken> StartAsync(string lease)
    {
        _store[Key] = lease;
        _running = new Leadership(_client, "system", [this], _time, NullLogger.Instance).RunAsync(_stop.Token);
        return _term.Task.WaitAsync(Eventually.DefaultTimeout);
    }
}
