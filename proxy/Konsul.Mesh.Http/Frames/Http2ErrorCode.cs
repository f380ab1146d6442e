namespace Konsul.Mesh.Http.Frames;

/// <summary>HTTP/2 error codes (RFC 9113 section 7).</summary>
public enum Http2ErrorCode
{
    None = 0,
    Protocol = 1,
    Internal = 2,
    FlowControl = 3,
    StreamClosed = 5,
    FrameSize = 6,
    RefusedStream = 7,
    Cancel = 8,
    Compression = 9,
    EnhanceYourCalm = 11,
}
