using System.Buffers;
using System.Diagnostics;
using System.Net;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Server.Features.Audit;

/// <summary>Turns a record into a JSON line. Bodies and error texts are never read, and parameters and headers only by name.</summary>
/// <param name="server">This server's node name.</param>
/// <param name="verify">The SPIFFE ID of a client certificate; null unless the mesh CA issued it.</param>
internal sealed class AuditFormatter(string server, Func<X509Certificate2, string?> verify, TimeProvider time)
{
    private const int MaxText = 1024;

    /// <summary>Parameters that say what a request acts on, and never hold a secret.</summary>
    private static readonly string[] Parameters =
        ["id", "address", "source", "destination", "version", "list", "acquire", "release", "enable", "global", "to", "action", "dry-run"];

    [ThreadStatic]
    private static Scratch? _scratch;

    private readonly ConditionalWeakTable<X509Certificate2, string> _identities = [];
    private readonly string _run = RandomNumberGenerator.GetHexString(8, lowercase: true);

    /// <summary>The line is valid until this thread formats another one.</summary>
    public ReadOnlySpan<byte> Format(in AuditRecord record)
    {
        var (buffer, w) = _scratch is { Buffer.Capacity: <= 64 * 1024 } kept ? kept : _scratch = Scratch.Create();
        var scope = record.Scope;
        buffer.ResetWrittenCount();
        w.Reset();
        w.WriteStartObject();
        w.WriteString("time"u8, time.GetUtcNow().UtcDateTime);
        w.WriteString("id"u8, $"{_run}-{record.Id}");
        w.WriteString("server"u8, server);
        w.WriteStartObject("actor"u8);
        Text(w, "accessor"u8, scope.Caller?.AccessorId);
        Text(w, "auth_method"u8, scope.Caller?.AuthMethod);
        Text(w, "username"u8, scope.Caller?.Username);
        Text(w, "identity"u8, IdentityOf(record.Http));
        if (scope.HasInvalidToken)
            w.WriteBoolean("invalid_token"u8, true);
        w.WriteEndObject();
        WriteSource(w, record.Http);
        Text(w, "method"u8, record.Method);
        Text(w, "path"u8, record.Path);
        WriteParameters(w, record.Query);
        Text(w, "namespace"u8, record.Namespace);
        w.WriteStartArray("resources"u8);
        foreach (var resource in scope.Resources())
            w.WriteStringValue(Cut(resource));
        w.WriteEndArray();
        w.WriteString("result"u8, record.Result);
        if (record.Status is { } status)
            w.WriteNumber("status"u8, status);
        if (scope.Changed)
            w.WriteBoolean("changed"u8, true);
        Text(w, "missing_permission"u8, record.Result == AuditRecord.Denied ? scope.MissingPermission : null);
        Text(w, "forwarded_to"u8, record.ForwardedTo);
        Text(w, "trace_id"u8, TraceIdOf(record.Http.Request.Headers));
        w.WriteEndObject();
        w.Flush();
        buffer.Write("\n"u8);
        return buffer.WrittenSpan;
    }

    /// <summary>Verified once per connection.</summary>
    public string? IdentityOf(HttpContext http) => http.Request.IsHttps && http.Connection.ClientCertificate is { } certificate
        ? _identities.GetOrAdd(certificate, static (c, check) => check(c) ?? "", verify)
        : null;

    private static void WriteSource(Utf8JsonWriter w, HttpContext http)
    {
        w.WriteStartObject("source"u8);
        var address = http.Connection.RemoteIpAddress;
        w.WriteString("address"u8, address is null ? "unix" : Plain(address).ToString());
        w.WriteBoolean("tls"u8, http.Request.IsHttps);
        Text(w, "agent"u8, http.Request.Headers[ApiContext.AgentHeader]);
        Text(w, "via"u8, http.Request.Headers[ApiContext.ViaHeader]);
        w.WriteEndObject();

        static IPAddress Plain(IPAddress address) => address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
    }

    private static void WriteParameters(Utf8JsonWriter w, QueryParameters? query)
    {
        if (query is null || query == QueryParameters.Empty || !Array.Exists(Parameters, query.Has))
            return;
        w.WriteStartObject("parameters"u8);
        foreach (var name in Parameters.Where(query.Has))
            w.WriteString(name, Cut(query.Value(name)));
        w.WriteEndObject();
    }

    /// <summary>From W3C Trace Context, else from B3.</summary>
    private static string? TraceIdOf(IHeaderDictionary headers) =>
        ActivityContext.TryParse(headers.TraceParent, null, out var trace) ? trace.TraceId.ToHexString()
        : headers["X-B3-TraceId"].ToString() is { Length: 16 or 32 } b3 && b3.All(char.IsAsciiHexDigit) ? b3
        : null;

    private static void Text(Utf8JsonWriter w, ReadOnlySpan<byte> name, string? value)
    {
        if (!string.IsNullOrEmpty(value))
            w.WriteString(name, Cut(value));
    }

    private static string Cut(string text) =>
        text.Length <= MaxText ? text : $"{text.AsSpan(0, char.IsHighSurrogate(text[MaxText - 1]) ? MaxText - 1 : MaxText)}...";

    private sealed record Scratch(ArrayBufferWriter<byte> Buffer, Utf8JsonWriter Writer)
    {
        public static Scratch Create()
        {
            var buffer = new ArrayBufferWriter<byte>(4096);
            return new Scratch(buffer, new Utf8JsonWriter(buffer, JsonOutput.Compact));
        }
    }
}
