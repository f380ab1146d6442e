using System.Globalization;
using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Resilience;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>A valid response head that cannot be copied as it is.</summary>
/// <param name="Reason">Null for the standard phrase.</param>
/// <param name="Length">Content-Length, or -1.</param>
internal readonly record struct ParsedHead(int Status, string? Reason, FieldList Fields, BodyFraming Framing, long Length, bool KeepsAlive)
{
    /// <summary>Writes the head that the general path would forward, without its empty line.</summary>
    /// <param name="isFromPeer">Response flags decide whether a request is retried, so only a sidecar may set them.</param>
    public PlainResponse CopyTo(MessageBuffer to, bool isFromPeer)
    {
        HeaderRules.RemoveNamedByConnection(Fields);
        if (!isFromPeer)
        {
            Fields.Remove(HeaderRules.ResponseFlags);
        }

        to.AppendStatusLine(Status, Reason);
        foreach (var (name, value) in Fields.AsSpan())
        {
            if (HeaderCopier.IsForwarded(name, Status) && !HttpSyntax.IsSameName(name, "Content-Length"))
            {
                to.Append(name, value);
            }
        }

        // A 205 has no content, whatever the upstream sends (RFC 9110 section 15.3.6).
        var isReset = Status == StatusCodes.Status205ResetContent;
        var length = isReset ? 0 : Status == StatusCodes.Status204NoContent ? -1 : Length;
        if (length >= 0)
        {
            to.Append("Content-Length", length.ToString(CultureInfo.InvariantCulture));
        }

        var head = new PlainHead
        {
            Length = length,
            Closes = !KeepsAlive || Framing == BodyFraming.UntilClose || (isReset && Framing != BodyFraming.None),
            HasDate = Fields.Contains("Date"),
            AnnouncesTrailers = Fields.Contains("Trailer"),
            IsEventStream = Fields.ValueOf("Content-Type")?.StartsWith("text/event-stream", StringComparison.Ordinal) is true,
            GrpcStatus = RetryRules.GrpcStatusOf(Fields),
        };
        return new PlainResponse(Status, isReset ? BodyFraming.None : Framing, head) { Flags = Fields.ValueOf(HeaderRules.ResponseFlags) };
    }
}
