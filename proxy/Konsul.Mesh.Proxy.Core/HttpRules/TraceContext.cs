using System.Globalization;

namespace Konsul.Mesh.Proxy.Core.HttpRules;

/// <summary>A position in a trace, independent of the header format. An ID of zero is absent.</summary>
/// <param name="TraceId">A 64-bit B3 ID is the lower half.</param>
/// <param name="SpanId">The parent of the next hop's span.</param>
/// <param name="IsSampled">Null if the caller has left the decision open, which only B3 can express.</param>
internal readonly record struct TraceContext(UInt128 TraceId, ulong SpanId, bool? IsSampled)
{
    /// <summary>The parent of <see cref="SpanId"/>, which only B3 carries.</summary>
    public ulong ParentSpanId { get; init; }

    /// <summary>B3's debug flag, which implies sampling.</summary>
    public bool IsDebug { get; init; }

    /// <summary>The random-trace-id flag of W3C Trace Context Level 2.</summary>
    public bool IsRandom { get; init; }

    /// <summary>The format that it was read from.</summary>
    public TraceFormats Source { get; init; }

    /// <summary>Every format that the request has headers of, valid or not.</summary>
    public TraceFormats Formats { get; init; }

    /// <summary>32 hexadecimal digits; null if absent.</summary>
    public string? TraceIdText => TraceId == 0 ? null : TraceId.ToString("x32", CultureInfo.InvariantCulture);
}
