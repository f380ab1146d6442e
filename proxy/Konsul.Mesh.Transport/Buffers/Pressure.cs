namespace Konsul.Mesh.Transport.Buffers;

/// <summary>How short of memory a proxy is. Each level also has the effects of those before it.</summary>
public enum Pressure
{
    None,

    /// <summary>Data moves in small chunks, and optional copies of it are not made.</summary>
    ShrinkBuffers,

    /// <summary>New work waits in the <see cref="AdmissionQueue"/>.</summary>
    Queue,

    /// <summary>The budget is used up. Work that times out in a queue, such as a peer's connection, waits or is refused too.</summary>
    Refuse,

    /// <summary>The process would soon be killed, so admitted work that holds data is reset.</summary>
    Reset,
}
