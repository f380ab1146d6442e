namespace Konsul.Mesh.Http.Frames;

/// <summary>RFC 9113 section 6.</summary>
public enum FrameType : byte
{
    Data,
    Headers,
    Priority,
    Reset,
    Settings,
    PushPromise,
    Ping,
    GoAway,
    WindowUpdate,
    Continuation,
}
