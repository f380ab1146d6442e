using System.Text.Json;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Acl;

namespace Konsul.Mesh.Api.Features.Catalog;

public static class CheckResponse
{
    public static string StatusWord(CheckStatus status) => status switch
    {
        CheckStatus.Passing => "passing",
        CheckStatus.Warning => "warning",
        _ => "critical",
    };

    /// <summary>The only way to write a check, so that every response is redacted for its reader.</summary>
    public static Action<Utf8JsonWriter, HealthCheck> For(AclFilter sees) => (writer, check) => Write(writer, sees.Redact(check));

    private static void Write(Utf8JsonWriter writer, HealthCheck check)
    {
        check = check.WithBareNames();
        var definition = check.Definition;
        writer.WriteStartObject();
        writer.WriteString("Node", check.Node);
        writer.WriteString("CheckID", check.CheckId);
        writer.WriteString("Name", check.Name);
        writer.WriteString("Status", StatusWord(check.Status));
        writer.WriteString("Notes", check.Notes);
        writer.WriteString("Output", check.Output);
        if (check.Cause() is { } cause and not CheckCause.Reported)
            writer.WriteString("Cause", cause.ToString());
        writer.WriteString("ServiceID", check.ServiceId);
        writer.WriteString("ServiceName", check.ServiceName);
        writer.WriteStrings("ServiceTags", check.ServiceTags);
        writer.WriteNonEmpty("Namespace", check.Namespace ?? "");

        // An externally reported check is stored without a type so that it is not run here. Derive the type from its definition.
        writer.WriteString("Type", check.Type.Length > 0 ? check.Type : CheckTranslator.KindOf(definition));
        writer.WriteString("Interval", definition.Interval == default ? "" : DurationText.Format(definition.Interval));
        writer.WriteString("Timeout", definition.Timeout == default ? "" : DurationText.Format(definition.Timeout));
        writer.WriteNumber("ExposedPort", 0);
        writer.WritePropertyName("Definition");
        WriteDefinition(writer, definition);
        writer.WriteIndexes(check.CreateIndex, check.ModifyIndex);
        writer.WriteEndObject();
    }

    private static void WriteDefinition(Utf8JsonWriter writer, CheckDefinition definition)
    {
        writer.WriteStartObject();
        writer.WriteNonEmpty("HTTP", definition.Http);
        writer.WriteNonEmpty("Method", definition.Method);
        writer.WriteNonEmpty("Body", definition.Body);
        if (definition.Header.Remove(CheckTargets.RestrictedHeader) is { IsEmpty: false } headers)
        {
            writer.WriteStartObject("Header");
            foreach (var (name, values) in headers)
                writer.WriteStrings(name, values);
            writer.WriteEndObject();
        }

        WriteFlag(writer, "TLSSkipVerify", definition.TlsSkipVerify);
        writer.WriteNonEmpty("TLSServerName", definition.TlsServerName);
        writer.WriteNonEmpty("TCP", definition.Tcp);
        WriteFlag(writer, "TCPUseTLS", definition.TcpUseTls);
        writer.WriteNonEmpty("UDP", definition.Udp ?? "");
        writer.WriteNonEmpty("GRPC", definition.Grpc ?? "");
        WriteFlag(writer, "GRPCUseTLS", definition.GrpcUseTls);
        writer.WriteNonEmpty("H2PING", definition.H2Ping ?? "");
        WriteFlag(writer, "H2PingUseTLS", definition.H2Ping is not null && !definition.H2PingPlain);
        if (definition.ScriptArgs is { } args)
            writer.WriteStrings("ScriptArgs", args);
        WriteFlag(writer, "DisableRedirects", definition.DisableRedirects);
        writer.WriteNonEmpty("AliasNode", definition.AliasNode);
        writer.WriteNonEmpty("AliasService", definition.AliasService);
        WriteSet(writer, "TTL", definition.Ttl);
        WriteSet(writer, "Interval", definition.Interval);
        WriteSet(writer, "Timeout", definition.Timeout);
        WriteSet(writer, "DeregisterCriticalServiceAfter", definition.DeregisterCriticalServiceAfter);
        writer.WriteEndObject();
    }

    private static void WriteFlag(Utf8JsonWriter writer, string name, bool value)
    {
        if (value)
            writer.WriteBoolean(name, true);
    }

    private static void WriteSet(Utf8JsonWriter writer, string name, TimeSpan value)
    {
        if (value != default)
            writer.WriteDuration(name, value);
    }
}
