namespace Konsul.Mesh.Http.Http2;

/// <summary>A notification that is queued under the connection's lock and delivered outside it.</summary>
internal enum StreamEvent
{
    /// <summary>The pending read, or the wait for the response head, is complete.</summary>
    Read,

    /// <summary>The pending write is complete.</summary>
    Written,

    /// <summary>The stream was reset or lost its connection.</summary>
    Aborted,

    /// <summary>The client opened the stream.</summary>
    Accepted,
}
