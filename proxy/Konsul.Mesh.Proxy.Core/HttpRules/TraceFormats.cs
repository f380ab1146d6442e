namespace Konsul.Mesh.Proxy.Core.HttpRules;

/// <summary>The header formats that carry a trace context.</summary>
[Flags]
internal enum TraceFormats : byte
{
    None = 0,

    /// <summary><c>traceparent</c>.</summary>
    W3C = 1,

    /// <summary><c>b3</c>.</summary>
    B3Single = 2,

    /// <summary><c>x-b3-*</c>.</summary>
    B3Multi = 4,
}
