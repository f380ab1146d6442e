using System.Globalization;
using System.Text;
using Konsul.Mesh.Http.Frames;
using Konsul.Mesh.Http.Hpack;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Transport.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Microsoft.AspNetCore.WebUtilities;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>
/// Sends 1xx responses such as 103 Early Hints (RFC 8297) to a client. Kestrel has no API for them, so they are written directly to the
/// connection; over HTTP/2 without the dynamic table, which leaves Kestrel's HPACK state intact.
/// </summary>
internal sealed class InformationalResponseWriter : IInformationalResponseWriter
{
    private readonly StreamConnection _connection;

    /// <summary>0 for HTTP/1.1.</summary>
    private readonly int _stream;

    private InformationalResponseWriter(StreamConnection connection, int stream) => (_connection, _stream) = (connection, stream);

    /// <returns>Null for a client that cannot take any.</returns>
    public static IInformationalResponseWriter? To(HttpContext http) =>
        http.Features.Get<IInformationalResponseWriter>() is { } native ? native
            : http.Features.Get<StreamConnection>() is not { } connection || http.Request.Protocol is not ("HTTP/1.1" or "HTTP/2") ? null
            : new InformationalResponseWriter(connection, http.Features.Get<IHttp2StreamIdFeature>()?.StreamId ?? 0);

    /// <summary>The fields of an upstream's 1xx response that its client may see.</summary>
    public static IEnumerable<HeaderField> Forwardable(IEnumerable<HeaderField> fields)
    {
        var forwarded = new FieldList(0);
        forwarded.AddRange(fields);
        HeaderRules.RemoveNamedByConnection(forwarded);
        forwarded.Remove(HeaderRules.ResponseFlags);
        return forwarded.Where(f => !HttpSyntax.IsFraming(f.Name));
    }

    public ValueTask SendAsync(int status, IEnumerable<HeaderField> fields)
    {
        var passed = Forwardable(fields);
        var bytes = _stream == 0 ? Text(status, passed) : Frame(_stream, status, passed);
        return bytes.Length <= FrameHeader.Size + FrameHeader.MaxLength ? _connection.InterjectAsync(bytes) : ValueTask.CompletedTask;
    }

    public static byte[] Text(int status, IEnumerable<HeaderField> fields)
    {
        var text = new StringBuilder($"HTTP/1.1 {status} {(status == 103 ? "Early Hints" : ReasonPhrases.GetReasonPhrase(status))}\r\n");
        foreach (var (name, value) in fields)
        {
            text.Append(name).Append(": ").Append(value).Append("\r\n");
        }

        return Encoding.Latin1.GetBytes(text.Append("\r\n").ToString());
    }

    /// <summary>HEADERS, complete and not the last of its stream (RFC 9113 section 6.2).</summary>
    private static byte[] Frame(int stream, int status, IEnumerable<HeaderField> fields)
    {
        var block = HpackWriter.Begin();
        block.WriteKnown(HpackStaticTable.Status, status.ToString(CultureInfo.InvariantCulture));
        foreach (var (name, value) in fields)
        {
            block.Write(name, value);
        }

        var frame = new byte[FrameHeader.Size + block.Written.Length];
        new FrameHeader(FrameType.Headers, FrameHeader.EndHeaders, stream, block.Written.Length).Write(frame);
        block.Written.CopyTo(frame.AsSpan(FrameHeader.Size));
        return frame;
    }
}
