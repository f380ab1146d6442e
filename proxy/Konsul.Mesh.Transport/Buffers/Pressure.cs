namespace Konsul.Mesh.Transport.Buffers;

/// <summary>Which of its two lines a proxy's memory has reached. The second has the effects of the first too.</summary>
public enum Pressure
{
    None,

    /// <summary>The heaviest clients get no further calls, windows stop growing, and optional copies are not made.</summary>
    Refuse,

    /// <summary>The most stalled transfers are reset.</summary>
    Reset,
}
