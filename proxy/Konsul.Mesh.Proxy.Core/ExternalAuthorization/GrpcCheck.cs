using System.Buffers.Binary;
using System.Net;
using System.Text;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Proxy.Core.Authorization;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.HttpRules;

namespace Konsul.Mesh.Proxy.Core.ExternalAuthorization;

/// <summary>Envoy's gRPC check, with the field numbers of envoy/service/auth/v3/external_auth.proto and its imports.</summary>
internal static class GrpcCheck
{
    private const string Path = "/envoy.service.auth.v3.Authorization/Check";
    private const int FrameHead = 5;

    /// <param name="destination">The identity of the protected service.</param>
    public static CheckMessage Encode(
        ExternalCheck check, ProxyRequest request, FieldList headers, ReadOnlyMemory<byte> body, SpiffeId? destination)
    {
        const int Attributes = 1, Source = 1, Destination = 2, Request = 4, Time = 1, Http = 2, Seconds = 1, Nanos = 2;
        var (connection, now) = (request.Connection, request.Services.Time.GetUtcNow());
        var time = new ProtoWriter().Add(Seconds, now.ToUnixTimeSeconds()).Add(Nanos, now.Millisecond * 1_000_000);
        var (local, remote) = (connection.Listener.Address, connection.Remote as IPEndPoint);
        var message = new ProtoWriter().Add(Attributes, new ProtoWriter()
            .Add(Source, Peer(request.Client ?? remote?.Address ?? IPAddress.Any, remote?.Port ?? 0, connection.Peer))
            .Add(Destination, Peer(local.Address, connection.App?.LocalPort ?? local.Port, destination))
            .Add(Request, new ProtoWriter().Add(Time, time).Add(Http, HttpRequest(check, request, headers, body.Span)))).Written;
        byte[] frame = [0, 0, 0, 0, 0, .. message];
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(1), message.Length);
        var fields = new FieldList(4)
        {
            { "Host", check.Authority.Length > 0 ? check.Authority : QualifiedName.NameOf(check.Target) },
            { "TE", "trailers" },
            { "grpc-timeout", $"{(int)check.Timeout.TotalMilliseconds}m" },
        };
        foreach (var (name, value) in check.HeadersToAdd)
            fields.Set(name, value);
        return new("POST", Path, fields, "application/grpc", frame);
    }

    /// <exception cref="InvalidDataException">The message is malformed.</exception>
    public static CheckResult Decode(ExternalCheck check, CheckReply reply)
    {
        const int Status = 1, Code = 1, DeniedResponse = 2, OkResponse = 3, Headers = 2, Body = 3;
        if (reply.Status != 200 || (reply.Body is not null && reply.GrpcStatus != 0))
            return CheckResult.Unavailable($"HTTP status {reply.Status}, gRPC status {reply.GrpcStatus ?? GrpcStatus.Unknown}");
        if (reply.Body is not [0, _, _, _, _, ..] frame || BinaryPrimitives.ReadInt32BigEndian(frame.AsSpan(1)) != frame.Length - FrameHead)
            return CheckResult.Invalid("the response is too large, compressed, or not one message");

        var response = new ProtoReader(frame.AsMemory(FrameHead));
        if (response.All(Status).All(s => s.Number(Code) == 0) && !response.All(DeniedResponse).Any())
            return Allowed(check, response[OkResponse]);
        var denied = response[DeniedResponse];
        var status = denied[Status].Number(Code) is >= 200 and <= 599 and var code ? (int)code : 403;
        return CheckResult.Denied(status, denied.All(Headers).Select(h => Option(h).Field), denied[Body].Bytes.ToArray());
    }

    private static CheckResult Allowed(ExternalCheck check, ProtoReader ok)
    {
        const int Headers = 2, HeadersToRemove = 5, ResponseHeaders = 6, QueryToSet = 7, QueryToRemove = 8, Key = 1, Value = 2;

        // The client's values never count, so the actions only combine those of the authorizer.
        var set = new FieldList(4);
        foreach (var option in ok.All(Headers).Select(Option).Where(h => check.AllowedUpstreamHeaders?.Matches(h.Field.Name) != false))
        {
            var action = option.Action == HeaderOption.Actions.OverwriteIfExists ? HeaderOption.Actions.Overwrite : option.Action;
            (option with { Action = action }).ApplyTo(new FieldListEditor(set));
        }

        return new()
        {
            Set = set,
            Remove = [.. ok.All(HeadersToRemove).Select(name => name.Latin1)],
            ResponseHeaders = [.. ok.All(ResponseHeaders).Select(Option)],
            Query = [.. ok.All(QueryToSet).Select(p => (p[Key].Utf8, (string?)p[Value].Utf8)), .. ok.All(QueryToRemove).Select(Removal)],
        };

        static (string, string?) Removal(ProtoReader name) => (name.Utf8, null);
    }

    /// <summary>In a CheckResponse, <c>append</c> defaults to false. Cookies are independent of each other, so they add up.</summary>
    private static HeaderOption Option(ProtoReader option)
    {
        const int Header = 1, Append = 2, AppendAction = 3, Key = 1, Value = 2, RawValue = 3, BoolValue = 1;
        var header = option[Header];
        var field = new HeaderField(header[Key].Latin1, header[header[RawValue].Bytes.IsEmpty ? Value : RawValue].Latin1);
        var appends = option.All(Append).Any() ? option[Append].Number(BoolValue) != 0 : HttpSyntax.IsSameName(field.Name, "Set-Cookie");
        return new(field, option.Number(AppendAction) is > 0 and var action
            ? (HeaderOption.Actions)action
            : appends ? HeaderOption.Actions.Append : HeaderOption.Actions.Overwrite);
    }

    private static ProtoWriter Peer(IPAddress ip, int port, SpiffeId? id)
    {
        const int Address = 1, Service = 2, Principal = 4, SocketAddress = 1, Host = 2, PortValue = 3;
        var socket = new ProtoWriter().Add(Host, (ip.IsIPv4MappedToIPv6 ? ip.MapToIPv4() : ip).ToString()).Add(PortValue, port);
        return new ProtoWriter().Add(Address, new ProtoWriter().Add(SocketAddress, socket))
            .Add(Service, id?.QualifiedService).Add(Principal, id?.ToString());
    }

    private static ProtoWriter HttpRequest(ExternalCheck check, ProxyRequest request, FieldList headers, ReadOnlySpan<byte> body)
    {
        const int Id = 1, Method = 2, Headers = 3, Target = 4, Host = 5, Scheme = 6, Size = 9, Protocol = 10, Body = 11, RawBody = 12;
        const int Key = 1, Value = 2;
        var (method, target, host) = (RequestAuthorizer.MethodOf(request), request.Target.Text, headers.ValueOf("Host") ?? "");
        var http = new ProtoWriter().Add(Id, headers.ValueOf("X-Request-ID")).Add(Method, method).Add(Target, target).Add(Host, host)
            .Add(Scheme, request.Scheme).Add(Size, request.BodyLength ?? -1)
            .Add(Protocol, request.IsGrpc || request.IsFromHttp2 ? "HTTP/2" : request.Protocol);
        HeaderField[] pseudo = [new(":authority", host), new(":method", method), new(":path", target), new(":scheme", request.Scheme)];
        foreach (var values in pseudo.Concat(headers).GroupBy(h => h.Name.ToLowerInvariant(), h => h.Value).Where(h => h.Key != "host"))
        {
            // Parsers reject a string that is not UTF-8, which would let a client cause an error.
            var text = Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(string.Join(',', values)));
            http.Add(Headers, new ProtoWriter().Add(Key, values.Key).Add(Value, text));
        }

        return body.IsEmpty ? http : check.PackAsBytes ? http.Add(RawBody, body) : http.Add(Body, Encoding.UTF8.GetString(body));
    }
}
