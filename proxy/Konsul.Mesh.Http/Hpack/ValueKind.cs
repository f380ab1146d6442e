namespace Konsul.Mesh.Http.Hpack;

/// <summary>The least acceptable character in a field's value (RFC 9110 section 5.5).</summary>
internal enum ValueKind : byte
{
    Valid,

    /// <summary>A control character other than tab, CR, LF and NUL.</summary>
    Control,

    /// <summary>CR, LF or NUL, which could end the field early in HTTP/1.1.</summary>
    LineEnd,
}
