using System.IO.Pipelines;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.Resilience;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Proxy.Core.Tests.Resilience;

/// <summary>Timeouts cancel from a timer, where nothing could handle an exception.</summary>
public sealed class TimeoutCallbackTests
{
    [Fact]
    public void RequestTimeout_DuringARetry_CancelsThatAttempt()
    {
        var time = new ManualTimeProvider();
        using var timeouts = RequestTimeouts.Of(TimeSpan.FromSeconds(1), TimeSpan.Zero, time)!;
        timeouts.Begin();
        var retry = timeouts.Begin();

        time.Advance(TimeSpan.FromSeconds(1));

        Assert.True(retry.IsCancellationRequested);
    }

    [Fact]
    public async Task BodyRead_CanceledJustAfterTheClientsReset_FailsWithTheReset()
    {
        var (http, client) = (new DefaultHttpContext(), new ResetBody());
        http.Features.Set<IRequestBodyPipeFeature>(client);
        http.Features.Set<IHttpRequestBodyDetectionFeature>(client);
        using var body = new ReplayableBody(limit: 1, new BufferBudget());
        using var timeout = new CancellationTokenSource();
        body.Begin(http);
        var read = body.ReadAsync(new byte[1], timeout.Token).AsTask();

        await timeout.CancelAsync();
        client.Complete(new IOException());

        await Assert.ThrowsAsync<IOException>(() => read);
    }

    /// <summary>Like Kestrel's reader between a reset and the failure of its pending read.</summary>
    private sealed class ResetBody : PipeReader, IRequestBodyPipeFeature, IHttpRequestBodyDetectionFeature
    {
        private readonly TaskCompletionSource<ReadResult> _read = new();

        public PipeReader Reader => this;

        public bool CanHaveBody => true;

        public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default) => new(_read.Task);

        public override void Complete(Exception? exception = null) => _read.SetException(exception!);

        public override void CancelPendingRead() => throw new IOException();

        public override void AdvanceTo(SequencePosition consumed) => throw new IOException();

        public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) => throw new IOException();

        public override bool TryRead(out ReadResult result) => throw new IOException();
    }
}
