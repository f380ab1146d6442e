using System.Buffers.Binary;
using System.IO.Compression;
using System.Text;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.Harness;

/// <summary>
/// The client's or the app's end of one request, in either HTTP version. Sending never blocks, and whatever arrives is recorded. Heads
/// and trailers are lines joined by " | ", without a version: <c>POST /a | content-length: 1</c> or <c>200 OK | x-a: 1</c>.
/// </summary>
internal abstract class Exchange
{
    protected const string Separator = " | ";

    private readonly Lock _lock = new();
    private readonly List<Message> _heads = [];
    private readonly StringBuilder _body = new();
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The request head or the final response head, once received.</summary>
    public Message? Head { get; private set; }

    /// <summary>Set once the received message is complete; empty if it has no trailers.</summary>
    public string? Trailers { get; private set; }

    /// <summary>"closed", "reset CODE" or "aborted here". May also follow a complete message.</summary>
    public string? Failure { get; private set; }

    public bool HasEnded => Trailers is not null || Failure is not null;

    /// <summary>The gRPC status, from the trailers or from the head of a trailers-only response.</summary>
    public string? GrpcStatus => Head?["grpc-status"] ?? new Message(Trailers?.Replace(Separator, "\r\n") ?? "", "")["grpc-status"];

    /// <summary>The body so far, without its gzip coding if it has one. A generated message may only claim to have it.</summary>
    private string Content =>
        Head?["content-encoding"] == "gzip" && _body is ['\u001f', '\u008b', ..] ? Gunzip() : _body.ToString();

    /// <summary>Sends a whole message in one write. A '#' as the content length stands for the length of the body.</summary>
    public void Send(string head, string body = "", string trailers = "") =>
        Transmit(head.Replace("content-length: #", $"content-length: {body.Length}"), body, trailers);

    public void Begin(string head, string data = "") => Transmit(head, data, null);

    public void Write(string data) => Transmit(null, data, null);

    public void End(string data = "", string trailers = "") => Transmit(null, data, trailers);

    /// <summary>Closes an HTTP/1.1 connection, or resets an HTTP/2 stream.</summary>
    public abstract void Abort(int errorCode = 2);

    /// <summary>Closes the connection after what was sent.</summary>
    public abstract void Disconnect();

    public async Task<Message> HeadAsync()
    {
        await UntilAsync("a head", () => Head is not null || HasEnded);
        return Head ?? throw new InvalidOperationException($"No head: {this}");
    }

    public Task InterimAsync() => UntilAsync("an interim response", () => _heads.Count > 0);

    /// <summary>Waits until exactly this much of the body has arrived.</summary>
    public async Task ReceiveAsync(string bodySoFar)
    {
        await UntilAsync($"{bodySoFar.Length} bytes", () => (Head is not null && _body.Length >= bodySoFar.Length) || HasEnded);
        lock (_lock)
        {
            if (!_body.Equals(bodySoFar.AsSpan()))
            {
                Assert.Fail($"Expected {Digest(bodySoFar)}, received {Digest(_body.ToString())}: {this}");
            }
        }
    }

    /// <summary>The same for a body that may be compressed.</summary>
    public async Task ReceiveContentAsync(string contentSoFar)
    {
        await UntilAsync($"{contentSoFar.Length} bytes", () => (_body.Length > 1 && Content.Length >= contentSoFar.Length) || HasEnded);
        lock (_lock)
        {
            Assert.Equal(Digest(contentSoFar), Digest(Content));
        }
    }

    /// <summary>Waits for the end of the message, which must be complete and have this body.</summary>
    public async Task CompleteAsync(string body)
    {
        Assert.True(await EndAsync(), Trailers is null ? $"Incomplete: {this}" : null);
        await ReceiveAsync(body);
    }

    /// <returns>Whether the message is complete.</returns>
    public async Task<bool> EndAsync()
    {
        await UntilAsync("the end", () => HasEnded);
        return Trailers is not null;
    }

    public Task FailureAsync() => UntilAsync("a reset", () => Failure is not null);

    public void OnHead(Message head) => Change(() =>
    {
        _heads.Add(head);
        Head = head.Status is >= 100 and < 200 ? null : head;
    });

    public void OnData(string data) => Change(() => _body.Append(data));

    public void OnEnd(IEnumerable<string> trailers) =>
        Change(() => Trailers = string.Join(Separator, trailers.OrderBy(t => t.Split(':')[0])));

    public void OnFailure(string failure) => Change(() => Failure ??= failure);

    /// <summary>Leaves out the body of an incomplete message, because how much of it arrives depends on timing.</summary>
    public override string ToString()
    {
        lock (_lock)
        {
            var end = Trailers is null ? $"({Failure ?? "open"})" : $"{Digest(Content)}{Separator}{Trailers}";
            return string.Concat(_heads.Select(h => string.Join(Separator, h.ToString().Split(Separator).Select(Digest)))) + end;
        }
    }

    /// <param name="head">Null if it was sent before.</param>
    /// <param name="data">May be empty.</param>
    /// <param name="trailers">Null unless the message ends here.</param>
    protected abstract void Transmit(string? head, string data, string? trailers);

    private static string Digest(string text) =>
        text.Length <= 300 ? text : $"{text[..30]}...{text.Length}:{text.GetHashCode(StringComparison.Ordinal):x}";

    private string Gunzip()
    {
        var bytes = Encoding.Latin1.GetBytes(_body.ToString());
        using var reader = new StreamReader(new GZipStream(new MemoryStream(bytes), CompressionMode.Decompress), Encoding.Latin1);
        var content = reader.ReadToEnd();
        if (Trailers is not null)
        {
            // GZipStream accepts a stream that lacks its end, whose last field is the length.
            Assert.Equal(content.Length, BinaryPrimitives.ReadInt32LittleEndian(bytes.AsSpan(^sizeof(int)..)));
        }

        return content;
    }

    private void Change(Action change)
    {
        lock (_lock)
        {
            if (Failure is null)
            {
                change();
            }

            _changed.SetResult();
            _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        }
    }

    private async Task UntilAsync(string what, Func<bool> condition)
    {
        while (true)
        {
            Task changed;
            lock (_lock)
            {
                if (condition())
                {
                    return;
                }

                changed = _changed.Task;
            }

            await changed.WaitAsync(Eventually.DefaultTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Assert.True(changed.IsCompleted, changed.IsCompleted ? null : $"Timed out waiting for {what}: {this}");
        }
    }
}
