namespace Konsul.Mesh.Http.Http2;

/// <summary>What somebody is told once the connection's lock is free.</summary>
internal enum StreamEvent
{
    /// <summary>To who waits for the answer: there is more of it, or there will be none.</summary>
    Read,

    /// <summary>To who waits for room: all was taken, or nothing will be.</summary>
    Written,

    /// <summary>To who sends the body: nobody wants the rest.</summary>
    Stop,
}
