using System.Net;
using Konsul.Mesh.Http.Messages;

namespace Konsul.Mesh.Http.Http1;

/// <summary>Turns the response head that was read into an <see cref="HttpResponseMessage"/>.</summary>
public sealed partial class Http1Exchange
{
    public HttpResponseMessage CreateResponse(HttpRequestMessage request, SendOptions options)
    {
        var head = connection.Head;
        var framing = head.Framing(request.Method == HttpMethod.Head);

        // A server that declined an upgrade may no longer be parsing HTTP on this connection.
        _keepAlive = head.KeepsAlive && framing != BodyFraming.UntilClose && (connection.Pin?.KeepsAfter(head) ?? !_offersUpgrade);
        _finishesUpload = _request != RequestPart.Whole && _upload is not null && (head.Status < 400 || connection.Pin is not null)
            && !IsGrpc(request.Content!);
        var response = CreateMessage(request);
        response.Upload = _finishesUpload ? _upload : null;
        response.SetContent(new ResponseContent(new ResponseBody(this, framing, head.Length, response)), options);
        if (framing == BodyFraming.None)
        {
            ResponseEnded(whole: true);
        }

        return response;
    }

    /// <summary>Waits for the end of the request body, where the new protocol begins, and takes the connection out of the pool.</summary>
    internal async Task<HttpResponseMessage> SwitchProtocolsAsync(HttpRequestMessage request, SendOptions options)
    {
        await (_upload ?? Task.CompletedTask);
        if (_request != RequestPart.Whole || !Unregister())
        {
            throw ResponseErrors.Truncated();
        }

        _responseEnded = _released = true;
        var response = CreateMessage(request);
        response.SetContent(connection.Detach(), options);
        return response;
    }

    /// <summary>A gRPC call ends with its response, and a streaming client may never end its side.</summary>
    private static bool IsGrpc(HttpContent content) =>
        content.Headers.NonValidated.TryGetValues("Content-Type", out var type)
        && type.ToString().StartsWith("application/grpc", StringComparison.OrdinalIgnoreCase);

    private ParsedResponse CreateMessage(HttpRequestMessage request)
    {
        var head = connection.Head;
        return new ParsedResponse(request, head.Status, HttpVersion.Version11, head.CopyFields()) { ReasonPhrase = head.Reason };
    }
}
