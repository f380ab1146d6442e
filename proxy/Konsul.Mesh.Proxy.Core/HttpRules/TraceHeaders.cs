using System.Buffers;
using System.Buffers.Binary;
using System.Text;

namespace Konsul.Mesh.Proxy.Core.HttpRules;

/// <summary>
/// Reads and writes W3C Trace Context and B3 headers. OpenTelemetry's propagators would allocate several strings for every request,
/// sampled or not.
/// </summary>
internal static class TraceHeaders
{
    public const string TraceState = "tracestate";
    public const string TraceParent = "traceparent";

    private const string B3 = "b3";
    private const string B3TraceId = "x-b3-traceid";
    private const string B3SpanId = "x-b3-spanid";
    private const string B3ParentSpanId = "x-b3-parentspanid";
    private const string B3Sampled = "x-b3-sampled";
    private const string B3Flags = "x-b3-flags";
    private const int TraceParentLength = 55;

    /// <summary>The longest valid value: a <c>b3</c> header with every part.</summary>
    private const int MaxLength = 68;

    private static readonly SearchValues<char> LowerHex = SearchValues.Create("0123456789abcdef");

    /// <summary>Without one of these or <see cref="TraceParent"/>, a request has no context.</summary>
    public static string[] B3Names => [B3, B3TraceId, B3Sampled, B3Flags];

    /// <summary>Reads a request whose only trace header is a <c>traceparent</c> of the usual length.</summary>
    /// <param name="rest">The head from that header's value on.</param>
    /// <returns>Null if the value is anything else.</returns>
    public static TraceContext? TryRead(ReadOnlySpan<byte> rest)
    {
        Span<char> text = stackalloc char[TraceParentLength];
        return rest.Length > text.Length && rest[text.Length] == '\r'
            && Ascii.ToUtf16(rest[..text.Length], text, out _) == OperationStatus.Done && ParseTraceParent(text) is { } context
                ? context with { Formats = TraceFormats.W3C }
                : null;
    }

    /// <summary>The first valid one of <c>traceparent</c>, <c>b3</c> and <c>x-b3-*</c>. Without any, the IDs are absent.</summary>
    public static TraceContext Read(IHeaderReader headers)
    {
        Span<char> scratch = stackalloc char[MaxLength];
        TraceContext? found = null;
        var formats = TraceFormats.None;
        if (headers.Peek(TraceParent, scratch) is { IsEmpty: false } parent)
        {
            (formats, found) = (TraceFormats.W3C, ParseTraceParent(parent));
        }

        if (headers.Peek(B3, scratch) is { IsEmpty: false } single)
        {
            formats |= TraceFormats.B3Single;
            found ??= ParseB3(First(single));
        }

        if (!headers.Peek(B3TraceId, scratch).IsEmpty || !headers.Peek(B3Sampled, scratch).IsEmpty
            || !headers.Peek(B3Flags, scratch).IsEmpty)
        {
            formats |= TraceFormats.B3Multi;
            found ??= ReadB3Multi(headers, scratch);
        }

        return found.GetValueOrDefault() with { Formats = formats };
    }

    /// <summary>Replaces the headers of every format that came in, or adds <c>traceparent</c> if none did.</summary>
    public static void Write(IHeaderEditor headers, in TraceContext context)
    {
        Span<char> text = stackalloc char[MaxLength];
        var decision = context.IsSampled is not true ? '0' : context.IsDebug ? 'd' : '1';
        if (context.Formats == TraceFormats.None || (context.Formats & TraceFormats.W3C) != 0)
        {
            if (context.Source != TraceFormats.W3C)
            {
                // It belongs to a traceparent that was missing or invalid.
                headers.Remove(TraceState);
            }

            "00-".CopyTo(text);
            Format(context.TraceId, text.Slice(3, 32));
            Format(context.SpanId, text.Slice(36, 16));
            (text[35], text[52], text[53]) = ('-', '-', '0');
            text[54] = (char)('0' + (decision == '0' ? 0 : 1) + (context.IsRandom ? 2 : 0));
            Set(headers, TraceParent, text[..TraceParentLength]);
        }

        if (context.Formats <= TraceFormats.W3C)
        {
            return;
        }

        var length = context.TraceId > ulong.MaxValue ? 32 : 16;
        var traceId = Format(context.TraceId, text[..length]);
        var spanId = Format(context.SpanId, text.Slice(length + 1, 16));
        var parentId = context.ParentSpanId == 0 ? default : Format(context.ParentSpanId, text.Slice(length + 20, 16));
        (text[length], text[length + 17], text[length + 18], text[length + 19]) = ('-', '-', decision, '-');
        if ((context.Formats & TraceFormats.B3Single) != 0)
        {
            Set(headers, B3, text[..(length + (parentId.IsEmpty ? 19 : 36))]);
        }

        if ((context.Formats & TraceFormats.B3Multi) != 0)
        {
            Set(headers, B3TraceId, traceId);
            Set(headers, B3SpanId, spanId);
            Set(headers, B3ParentSpanId, parentId);
            Set(headers, B3Sampled, decision == 'd' ? default : text.Slice(length + 18, 1));
            Set(headers, B3Flags, decision == 'd' ? "1" : "");
        }
    }

    /// <summary>Trace Context section 3.2. A later version may append fields; a repeated header is invalid.</summary>
    private static TraceContext? ParseTraceParent(ReadOnlySpan<char> text)
    {
        if (text.Length < TraceParentLength || text[2] != '-' || text[35] != '-' || text[52] != '-'
            || text[..2].ContainsAnyExcept(LowerHex) || text[..2] is "ff" || text[53..55].ContainsAnyExcept(LowerHex)
            || (text.Length > TraceParentLength && (text[..2] is "00" || text[TraceParentLength] != '-' || text.Contains(','))))
        {
            return null;
        }

        var flags = text[54] <= '9' ? text[54] - '0' : text[54] - 'a' + 10;
        var context = Create(text[3..35], text[36..52], (flags & 1) != 0, TraceFormats.W3C);
        return context is { } valid ? valid with { IsRandom = (flags & 2) != 0 } : null;
    }

    /// <summary><c>TRACE-SPAN[-DECISION[-PARENT]]</c>, or a decision alone.</summary>
    private static TraceContext? ParseB3(ReadOnlySpan<char> text)
    {
        Span<Range> parts = stackalloc Range[5];
        var count = text.Split(parts, '-');
        var decision = count == 1 ? text : count == 2 ? default : text[parts[2]];
        if (count > 4 || (count != 2 && decision is not ("0" or "1" or "d")) || (count == 4 && ParseSpanId(text[parts[3]]) == 0))
        {
            return null;
        }

        bool? isSampled = count == 2 ? null : decision is not "0";
        var context = count == 1
            ? new TraceContext(0, 0, isSampled) { Source = TraceFormats.B3Single }
            : Create(text[parts[0]], text[parts[1]], isSampled, TraceFormats.B3Single);
        return context is { } valid ? valid with { IsDebug = decision is "d" } : null;
    }

    private static TraceContext? ReadB3Multi(IHeaderReader headers, Span<char> scratch)
    {
        var isDebug = First(headers.Peek(B3Flags, scratch)) is "1";
        bool? isSampled = isDebug ? true : First(headers.Peek(B3Sampled, scratch)) switch
        {
            "1" or "true" => true,
            "0" or "false" => false,
            _ => null,
        };
        var traceId = First(headers.Peek(B3TraceId, scratch[..32]));
        var spanId = First(headers.Peek(B3SpanId, scratch[32..]));
        var context = traceId.IsEmpty && spanId.IsEmpty
            ? new TraceContext(0, 0, isSampled) { Source = TraceFormats.B3Multi }
            : Create(traceId, spanId, isSampled, TraceFormats.B3Multi);
        return context is { } valid ? valid with { IsDebug = isDebug } : null;
    }

    private static TraceContext? Create(ReadOnlySpan<char> traceId, ReadOnlySpan<char> spanId, bool? isSampled, TraceFormats source) =>
        ParseId(traceId) is var trace && trace != 0 && ParseSpanId(spanId) is not 0 and var span
            ? new TraceContext(trace, span, isSampled) { Source = source }
            : null;

    /// <summary>Of a repeated B3 header, the first value counts.</summary>
    private static ReadOnlySpan<char> First(ReadOnlySpan<char> values) => values.IndexOf(',') is >= 0 and var end ? values[..end] : values;

    private static ulong ParseSpanId(ReadOnlySpan<char> text) => text.Length == 16 ? (ulong)ParseId(text) : 0;

    /// <returns>Zero for anything but 16 or 32 lowercase hexadecimal digits.</returns>
    private static UInt128 ParseId(ReadOnlySpan<char> text)
    {
        if (text.Length is not (16 or 32) || text.ContainsAnyExcept(LowerHex))
        {
            return 0;
        }

        Span<byte> bytes = stackalloc byte[16];
        bytes.Clear();
        Convert.FromHexString(text, bytes[^(text.Length / 2)..], out _, out _);
        return BinaryPrimitives.ReadUInt128BigEndian(bytes);
    }

    /// <summary>Fills <paramref name="text"/> with the last digits of the ID.</summary>
    private static Span<char> Format(UInt128 id, Span<char> text)
    {
        Span<byte> bytes = stackalloc byte[16];
        BinaryPrimitives.WriteUInt128BigEndian(bytes, id);
        Convert.TryToHexStringLower(bytes[^(text.Length / 2)..], text, out _);
        return text;
    }

    private static void Set(IHeaderEditor headers, string name, ReadOnlySpan<char> value)
    {
        headers.Remove(name);
        if (!value.IsEmpty)
        {
            headers.Append(name, value);
        }
    }
}
