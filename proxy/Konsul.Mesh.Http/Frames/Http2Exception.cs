namespace Konsul.Mesh.Http.Frames;

/// <summary>The other end broke the protocol in a way after which the connection cannot go on.</summary>
internal sealed class Http2Exception(Http2ErrorCode code, string message) : IOException(message)
{
    public Http2ErrorCode Code => code;
}
