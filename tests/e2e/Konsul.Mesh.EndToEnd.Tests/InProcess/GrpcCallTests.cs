using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Net;
using System.Security.Cryptography;
using Grpc.Core;
using Konsul.Mesh.TestKit;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.EndToEnd.Tests.InProcess;

/// <summary>What a gRPC client sees. Each test runs with the library and without it.</summary>
[Collection(nameof(InProcessMesh))]
public sealed class GrpcCallTests(InProcessFixture fixture)
{
    public static TheoryData<bool> MeshedOrNot => [true, false];

    public static MatrixTheoryData<bool, bool> BeforeAndAfterTheHead => new([true, false], [true, false]);

    [Theory]
    [MemberData(nameof(MeshedOrNot))]
    public async Task Metadata_InBothDirections_Arrives(bool isMeshed)
    {
        await using var grpc = await ScriptedGrpc.StartAsync(fixture, isMeshed);
        grpc.OnCall = async (input, output, call) =>
        {
            var received = call.RequestHeaders;
            await call.WriteResponseHeadersAsync(new() { { "seen", $"{received.GetValue("tag")}|{received.GetValue("empty")}" } });
            call.ResponseTrailers.Add("key-bin", received.GetValueBytes("key-bin")!);
            call.ResponseTrailers.Add("twice", "1");
            call.ResponseTrailers.Add("twice", "2");
            await ScriptedGrpc.EchoAsync(input, output, call);
        };

        using var call = grpc.Call("hello", new(new() { { "tag", "a" }, { "tag", "b" }, { "empty", "" }, { "key-bin", [0, 255, 10] } }));

        Assert.Equal("hello", await call);
        Assert.Equal("a, b|", (await call.ResponseHeadersAsync).GetValue("seen"));
        Assert.Equal([0, 255, 10], call.GetTrailers().GetValueBytes("key-bin"));
        Assert.Equal(["1", "2"], call.GetTrailers().GetAll("twice").Select(entry => entry.Value));
    }

    [Theory]
    [MemberData(nameof(BeforeAndAfterTheHead))]
    public async Task Error_KeepsItsStatusAndTrailers(bool isMeshed, bool isAfterTheHead)
    {
        await using var grpc = await ScriptedGrpc.StartAsync(fixture, isMeshed);
        grpc.OnCall = async (_, _, call) =>
        {
            await (isAfterTheHead ? call.WriteResponseHeadersAsync([]) : Task.CompletedTask);
            throw new RpcException(new Status(StatusCode.NotFound, "no such café"), new Metadata { { "item", "42" } });
        };

        var failure = await FailureOfAsync(grpc.Call("hello").ResponseAsync);

        Assert.Equal(new Status(StatusCode.NotFound, "no such café"), failure.Status);
        Assert.Equal("42", failure.Trailers.GetValue("item"));
    }

    [Theory]
    [MemberData(nameof(MeshedOrNot))]
    public async Task Stream_WhoseServerSpeaksFirst_CarriesMessagesOfAnySize(bool isMeshed)
    {
        await using var grpc = await ScriptedGrpc.StartAsync(fixture, isMeshed);
        grpc.OnCall = async (input, output, call) =>
        {
            await output.WriteAsync("welcome");
            await ScriptedGrpc.EchoAsync(input, output, call);
            await output.WriteAsync("goodbye");
        };

        using var stream = grpc.Stream();

        Assert.Equal("welcome", await NextAsync(stream));
        foreach (var size in new[] { 0, 1, 65_531, 65_532, 3_000_000 })
        {
            var text = RandomNumberGenerator.GetHexString(size);
            await stream.RequestStream.WriteAsync(text);
            Assert.Equal(text, await NextAsync(stream));
        }

        await stream.RequestStream.CompleteAsync();
        Assert.Equal("goodbye", await NextAsync(stream));
        Assert.Null(await NextAsync(stream));
        Assert.Equal(StatusCode.OK, stream.GetStatus().StatusCode);
    }

    [Theory]
    [MemberData(nameof(MeshedOrNot))]
    public async Task Stream_ThatIsNotRead_HoldsUpItsWriterAndNoOtherCall(bool isMeshed)
    {
        await using var grpc = await ScriptedGrpc.StartAsync(fixture, isMeshed);
        var sent = NewSignal();
        var large = new string('x', 25_000_000);
        grpc.OnCall = async (_, output, _) =>
        {
            await output.WriteAsync(large);
            sent.SetResult();
        };
        using var stream = grpc.Stream();
        await stream.ResponseHeadersAsync;
        grpc.OnCall = ScriptedGrpc.EchoAsync;

        for (var i = 0; i < 100; i++)
        {
            Assert.Equal("small", await grpc.Call("small"));
        }

        Assert.False(sent.Task.IsCompleted);
        Assert.Equal(large.Length, (await NextAsync(stream))!.Length);
    }

    [Theory]
    [MemberData(nameof(MeshedOrNot))]
    public async Task Stream_ThatTheServerEndsDuringAWrite_HasTheServersStatus(bool isMeshed)
    {
        await using var grpc = await ScriptedGrpc.StartAsync(fixture, isMeshed);
        var refuse = NewSignal();
        grpc.OnCall = async (_, _, call) =>
        {
            await call.WriteResponseHeadersAsync([]);
            await refuse.Task;
            call.Status = new Status(StatusCode.InvalidArgument, "enough");
        };
        using var stream = grpc.Stream();
        await stream.ResponseHeadersAsync;

        var writing = stream.RequestStream.WriteAsync(new string('x', 25_000_000));
        refuse.SetResult();

        await FailureOfAsync(writing);
        Assert.Equal(StatusCode.InvalidArgument, (await FailureOfAsync(NextAsync(stream))).StatusCode);
    }

    [Theory]
    [MemberData(nameof(MeshedOrNot))]
    public async Task Deadline_ReachesTheServerAndEndsTheCall(bool isMeshed)
    {
        await using var grpc = await ScriptedGrpc.StartAsync(fixture, isMeshed);
        grpc.OnCall = (_, output, call) => output.WriteAsync(call.Deadline < DateTime.MaxValue ? "has a deadline" : "has none");
        Assert.Equal("has a deadline", await grpc.Call("", Within(TimeSpan.FromHours(1))));
        grpc.OnCall = (_, _, call) => Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, call.CancellationToken);

        var failure = await FailureOfAsync(grpc.Call("", Within(TimeSpan.FromSeconds(1))).ResponseAsync);

        Assert.Equal(StatusCode.DeadlineExceeded, failure.StatusCode);
    }

    /// <summary>The call streams, because gRPC's client may report Internal for a unary one that is canceled right at its head.</summary>
    [Theory]
    [MemberData(nameof(BeforeAndAfterTheHead))]
    public async Task Cancellation_ReachesTheServer(bool isMeshed, bool isAfterTheHead)
    {
        await using var grpc = await ScriptedGrpc.StartAsync(fixture, isMeshed);
        var entered = NewSignal();
        var canceled = NewSignal();
        grpc.OnCall = async (_, _, call) =>
        {
            await (isAfterTheHead ? call.WriteResponseHeadersAsync([]) : Task.CompletedTask);
            using var registration = call.CancellationToken.Register(canceled.SetResult);
            entered.SetResult();
            await canceled.Task;
        };
        using var cancellation = new CancellationTokenSource();
        var method = ScriptedGrpc.MethodOf(MethodType.ServerStreaming);
        using var call = grpc.Invoker.AsyncServerStreamingCall(method, null, new(cancellationToken: cancellation.Token), "hello");
        var reading = call.ResponseStream.MoveNext();
        await entered.Task.WaitAsync(Eventually.DefaultTimeout);
        await (isAfterTheHead ? call.ResponseHeadersAsync : Task.CompletedTask);

        await cancellation.CancelAsync();

        Assert.Equal(StatusCode.Cancelled, (await FailureOfAsync(reading)).StatusCode);
        await canceled.Task.WaitAsync(Eventually.DefaultTimeout);
    }

    [Theory]
    [MemberData(nameof(MeshedOrNot))]
    public async Task Cancellation_OfAUnaryCallBeforeTheHead_ReachesTheServer(bool isMeshed)
    {
        await using var grpc = await ScriptedGrpc.StartAsync(fixture, isMeshed);
        var entered = NewSignal();
        var canceled = NewSignal();
        grpc.OnCall = async (_, _, call) =>
        {
            using var registration = call.CancellationToken.Register(canceled.SetResult);
            entered.SetResult();
            await canceled.Task;
        };
        using var cancellation = new CancellationTokenSource();
        using var call = grpc.Call("hello", new(cancellationToken: cancellation.Token));
        await entered.Task.WaitAsync(Eventually.DefaultTimeout);

        await cancellation.CancelAsync();

        Assert.Equal(StatusCode.Cancelled, (await FailureOfAsync(call.ResponseAsync)).StatusCode);
        await canceled.Task.WaitAsync(Eventually.DefaultTimeout);
    }

    [Theory]
    [MemberData(nameof(MeshedOrNot))]
    public async Task Stream_ThatIsDisposed_DoesNotLookCompleteToTheServer(bool isMeshed)
    {
        await using var grpc = await ScriptedGrpc.StartAsync(fixture, isMeshed);
        var serving = new TaskCompletionSource<Task>();
        grpc.OnCall = (input, output, call) =>
        {
            var echoing = ScriptedGrpc.EchoAsync(input, output, call);
            serving.SetResult(echoing);
            return echoing;
        };
        var stream = grpc.Stream();
        await stream.RequestStream.WriteAsync("one");
        Assert.Equal("one", await NextAsync(stream));

        stream.Dispose();

        var failure = await Record.ExceptionAsync(() => serving.Task.Unwrap().WaitAsync(Eventually.DefaultTimeout));
        Assert.True(failure is IOException or OperationCanceledException, $"{failure}");
    }

    [Theory]
    [MemberData(nameof(MeshedOrNot))]
    public async Task Stream_ThatTheServerResets_FailsAsInternal(bool isMeshed)
    {
        const int InternalError = 2;
        await using var grpc = await ScriptedGrpc.StartAsync(fixture, isMeshed);
        grpc.OnCall = async (input, output, call) =>
        {
            await output.WriteAsync("one");
            await input.MoveNext();
            call.GetHttpContext().Features.GetRequiredFeature<IHttpResetFeature>().Reset(InternalError);
        };
        using var stream = grpc.Stream();
        Assert.Equal("one", await NextAsync(stream));

        await stream.RequestStream.WriteAsync("reset");

        Assert.Equal(StatusCode.Internal, (await FailureOfAsync(NextAsync(stream))).StatusCode);
    }

    [Theory]
    [MemberData(nameof(MeshedOrNot))]
    public async Task Request_ThatCannotBeSent_FailsWithItsCause(bool isMeshed)
    {
        await using var grpc = await ScriptedGrpc.StartAsync(fixture, isMeshed);
        var broken = Marshallers.Create<string>(_ => throw new InvalidDataException("cannot serialize"), _ => "");
        var method = new Method<string, string>(MethodType.Unary, "test.Script", "Run", broken, ScriptedGrpc.Text);

        var unserializable = await FailureOfAsync(grpc.Invoker.AsyncUnaryCall(method, null, default, "").ResponseAsync);
        var notAscii = await FailureOfAsync(grpc.Call("", new(new() { { "name", "café" } })).ResponseAsync);

        Assert.IsType<InvalidDataException>(unserializable.Status.DebugException);
        Assert.Contains("only ASCII", notAscii.Status.Detail);
        Assert.Equal("next", await grpc.Call("next"));
    }

    [Theory]
    [MemberData(nameof(MeshedOrNot))]
    public async Task Call_HasItsHttpSpanAndItsDuration(bool isMeshed)
    {
        await using var grpc = await ScriptedGrpc.StartAsync(fixture, isMeshed);
        grpc.OnCall = (_, output, call) => output.WriteAsync(call.RequestHeaders.GetValue("traceparent")!);
        using var parent = new Activity("test").Start();
        var spans = new ConcurrentQueue<Activity>();
        using var tracing = new ActivityListener
        {
            ShouldListenTo = source => source.Name == "System.Net.Http",
            Sample = (ref options) =>
                options.Parent.TraceId == parent.TraceId ? ActivitySamplingResult.AllDataAndRecorded : ActivitySamplingResult.None,
            ActivityStopped = spans.Enqueue,
        };
        ActivitySource.AddActivityListener(tracing);
        var durations = new ConcurrentQueue<Dictionary<string, object?>>();
        using var metrics = ListenToDurations(parent.TraceId, durations);

        var traceParent = await grpc.Call("");

        var span = Assert.Single(spans, span => span.TraceId == parent.TraceId);
        Assert.Equal(span.Id, traceParent);
        Assert.Equal(200, span.GetTagItem("http.response.status_code"));
        var tags = Assert.Single(durations);
        Assert.Equal(grpc.Address.Host, tags["server.address"]);
        Assert.Equal("2", tags["network.protocol.version"]);
    }

    [Theory]
    [MemberData(nameof(MeshedOrNot))]
    public async Task Handler_KeepsItsRedirectsAndCookies(bool isMeshed)
    {
        var sockets = new SocketsHttpHandler { AutomaticDecompression = DecompressionMethods.GZip };
        await using var grpc = await ScriptedGrpc.StartAsync(fixture, isMeshed, sockets, map: app =>
            app.MapPost("/test.Script/Moved", (HttpResponse response) =>
            {
                response.Cookies.Append("session", "s1");
                return Results.Redirect(ScriptedGrpc.Path, preserveMethod: true);
            }));
        grpc.OnCall = (_, output, call) => output.WriteAsync(call.GetHttpContext().Request.Cookies["session"] ?? "no cookie");

        var reply = await grpc.Invoker.AsyncUnaryCall(ScriptedGrpc.MethodOf(MethodType.Unary, "Moved"), null, default, "");

        Assert.Equal("s1", reply);
    }

    [Theory]
    [MemberData(nameof(MeshedOrNot))]
    public async Task Callers_ThatShareAChannelWithOthersThatCancel_GetTheirOwnReplies(bool isMeshed)
    {
        await using var grpc = await ScriptedGrpc.StartAsync(fixture, isMeshed);

        await Parallel.ForAsync(0, 1000, new ParallelOptions { MaxDegreeOfParallelism = 16 }, async (i, _) =>
        {
            var text = $"{i} {new string('x', i * 100)}";
            using var call = grpc.Call(text);
            await Task.Yield();
            if (i % 16 != 0)
            {
                Assert.Equal(text, await call);
            }
        });
    }

    private static CallOptions Within(TimeSpan time) => new(deadline: TimeProvider.System.GetUtcNow().UtcDateTime + time);

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private static Task<RpcException> FailureOfAsync(Task call) =>
        Assert.ThrowsAsync<RpcException>(() => call.WaitAsync(Eventually.DefaultTimeout));

    /// <returns>Null at the end.</returns>
    private static async Task<string?> NextAsync(AsyncDuplexStreamingCall<string, string> stream) =>
        await stream.ResponseStream.MoveNext().WaitAsync(Eventually.DefaultTimeout) ? stream.ResponseStream.Current : null;

    private static MeterListener ListenToDurations(ActivityTraceId trace, ConcurrentQueue<Dictionary<string, object?>> durations)
    {
        var listener = new MeterListener
        {
            InstrumentPublished = (instrument, listener) =>
            {
                if (instrument.Name == "http.client.request.duration")
                {
                    listener.EnableMeasurementEvents(instrument);
                }
            },
        };
        listener.SetMeasurementEventCallback<double>((_, _, tags, _) =>
        {
            if (Activity.Current?.TraceId == trace)
            {
                durations.Enqueue(tags.ToArray().ToDictionary());
            }
        });
        listener.Start();
        return listener;
    }
}
