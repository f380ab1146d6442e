using System.Text;
using Konsul.Mesh.Proxy.Core.Forwarding.FastPath;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;
using static Konsul.Mesh.Proxy.Core.Tests.Tracing.TracingComparisonTests;

namespace Konsul.Mesh.Proxy.Core.Tests.Tracing;

public sealed class TraceHeadersTests
{
    private const string Span = "00000000000000ab";
    private const string Zero = "0000000000000000";

    [Theory]
    [InlineData($"traceparent: {Sampled}", Trace, true)]
    [InlineData($"TraceParent: 00-{Trace}-{Parent}-f2", Trace, false)]
    [InlineData($"traceparent: cc-{Trace}-{Parent}-09-a-later-version-may-add-any-number-of-fields", Trace, true)]
    [InlineData($"traceparent: {Sampled} | b3: {Parent}-{Span}-0", Trace, true)]
    [InlineData($"traceparent: nonsense | b3: {Parent}-{Span}-0", Zero + Parent, false)]
    [InlineData($"b3: {Trace}-{Parent}", Trace, null)]
    [InlineData($"b3: {Trace}-{Parent}-d-{Span} | b3: 0", Trace, true)]
    [InlineData("b3: 0", null, false)]
    [InlineData($"b3: 0 | x-b3-traceid: {Trace} | x-b3-spanid: {Parent} | x-b3-sampled: 1", null, false)]
    [InlineData($"x-b3-traceid: {Trace} | x-b3-spanid: {Parent} | x-b3-sampled: true", Trace, true)]
    [InlineData($"x-b3-traceid: {Trace} | x-b3-spanid: {Parent} | x-b3-flags: 1", Trace, true)]
    [InlineData($"x-b3-traceid: {Trace} | x-b3-traceid: {Span} | x-b3-spanid: {Parent}", Trace, null)]
    [InlineData("x-b3-sampled: 0", null, false)]
    public void Read_ValidHeaders_HasTheTraceAndDecision(string fields, string? traceId, bool? isSampled)
    {
        var context = Read(fields);

        Assert.Equal((traceId, isSampled), (context.TraceIdText, context.IsSampled));
    }

    [Theory]
    [InlineData($"traceparent: ff-{Trace}-{Parent}-01")]
    [InlineData($"traceparent: {Sampled}-00")]
    [InlineData($"traceparent: cc-{Trace}-{Parent}-01.")]
    [InlineData($"traceparent: 00-{Trace}-{Parent}-1")]
    [InlineData($"traceparent: 00-{Trace}-{Parent}-0x")]
    [InlineData($"traceparent: 00-{Trace}-B7AD6B7169203331-01")]
    [InlineData($"traceparent: 00-{Zero}{Zero}-{Parent}-01")]
    [InlineData($"traceparent: 00-{Trace}-{Zero}-01")]
    [InlineData($"traceparent: cc-{Trace}-{Parent}-01-a | traceparent: {Sampled}")]
    [InlineData($"b3: {Trace}")]
    [InlineData($"b3: {Trace}-{Trace}-1")]
    [InlineData($"b3: {Trace}-{Parent}-2")]
    [InlineData($"b3: {Trace}-{Parent}-1-x")]
    [InlineData($"b3: {Trace}-{Parent}-1-{Span}-1-1")]
    [InlineData("b3: -")]
    [InlineData($"x-b3-traceid: {Trace} | x-b3-sampled: 1")]
    [InlineData($"x-b3-traceid: {Trace}0 | x-b3-spanid: {Parent}")]
    public void Read_MalformedHeaders_HasNoContext(string fields)
    {
        var context = Read(fields);

        Assert.NotEqual(TraceFormats.None, context.Formats);
        Assert.Equal(default, context with { Formats = TraceFormats.None });
    }

    [Theory]
    [InlineData($"traceparent: cc-{Trace}-{Parent}-ff-a | tracestate: a=1", $"tracestate: a=1 | traceparent: 00-{Trace}-{Span}-03")]
    [InlineData(
        $"traceparent: x | tracestate: a=1 | b3: {Trace}-{Parent}-d", $"traceparent: 00-{Trace}-{Span}-01 | b3: {Trace}-{Span}-d-{Parent}")]
    [InlineData(
        $"x-b3-traceid: {Parent} | x-b3-spanid: {Parent} | x-b3-sampled: 1 | x-b3-flags: 1",
        $"x-b3-traceid: {Parent} | x-b3-spanid: {Span} | x-b3-parentspanid: {Parent} | x-b3-flags: 1")]
    public void Write_ReplacesTheFormatsThatCame(string fields, string expected)
    {
        var head = Head(fields);
        var parent = TraceHeaders.Read(head);

        TraceHeaders.Write(head, parent with { SpanId = 0xab, ParentSpanId = parent.SpanId });

        Assert.Equal(Encoding.ASCII.GetString(Head(expected).Written.Span), Encoding.ASCII.GetString(head.Written.Span));
    }

    [Fact]
    public void ReadAndWrite_OnTheFastPath_AllocateNothing()
    {
        var head = Head($"traceparent: {Sampled} | b3: 0 | x-b3-sampled: 0");

        Assert.Equal(0, Allocated.By(() => TraceHeaders.Write(head, TraceHeaders.Read(head)), enough: 0));
    }

    /// <summary>Also checks that the fast path's parser finds the same context.</summary>
    private static TraceContext Read(string fields)
    {
        var (head, copy) = (Head($"Host: x | {fields} | ").Written, new MessageBuffer(new BufferBudget()));
        Assert.True(PlainRequest.TryCopy(head.Span, hasHttp2Body: false, copy, out var request, out _));
        var context = TraceHeaders.Read(Head(fields));
        Assert.Equal(context, request.ReadTraceContext(head.Span, copy));
        return context;
    }

    private static MessageBuffer Head(string fields)
    {
        var head = new MessageBuffer(new BufferBudget());
        head.Append(Encoding.ASCII.GetBytes($"GET / HTTP/1.1\r\n{fields.Replace(" | ", "\r\n")}\r\n"));
        return head;
    }
}
