using System.Text.Json;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.Server.Features.Keys;

/// <summary><c>/v1/connect/ca/kek</c>: shows and rotates the key-encryption key. Responses have key IDs, never keys.</summary>
internal sealed class KeyEndpoints(ReplicatedState state, Keyring keys, KeyRotation rotation) : IEndpoints
{
    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute("/v1/connect/ca/kek").Get(RouteRule.Read(AclResource.Operator), StatusAsync),
        new ApiRoute("/v1/connect/ca/kek/rotate") { Sensitive = true }.Put(RouteRule.Write(AclResource.Operator), RotateAsync),
    ];

    private async Task StatusAsync(ApiContext context)
    {
        if (context.Read.Consistency != "stale")
            await state.BarrierAsync(context.Aborted);
        var view = state.View;
        var record = DataKeys.Read(view);
        var id = record?.KekId ?? keys.InUse(view.Ca).Id;
        var servers = await rotation.CollectAsync(context.Aborted);
        await context.JsonAsync(w =>
        {
            w.WriteStartObject();
            w.WriteString("KeyID", id);
            if (record?.RotatedAt is { } at)
                w.WriteString("RotatedAt", at.UtcDateTime);
            WriteStrings(w, "RetiredKeyIDs", record?.RetiredKekIds ?? []);
            w.WriteNumber("DataKeys", record?.Keys.Length ?? 0);
            w.WriteStartArray("Servers");
            foreach (var (name, report) in servers)
            {
                w.WriteStartObject();
                w.WriteString("Name", name);
                w.WriteString("Status", report is null ? "unreachable" : report.KeyIds.Contains(id) ? "ok" : "missing-key");
                w.WriteString("Source", report?.Source ?? "");
                WriteStrings(w, "KeyIDs", report?.KeyIds ?? []);
                w.WriteString("Error", report?.Error ?? "");
                w.WriteEndObject();
            }

            w.WriteEndArray();
            w.WriteEndObject();
        });
    }

    private async Task RotateAsync(ApiContext context)
    {
        var (previous, current, unreachable) = await rotation.RotateAsync(context.Aborted);
        context.AuditResource($"kek:{current}");
        await context.JsonAsync(w =>
        {
            w.WriteStartObject();
            w.WriteString("KeyID", current);
            w.WriteString("PreviousKeyID", previous);
            WriteStrings(w, "UnreachableServers", unreachable);
            w.WriteEndObject();
        });
    }

    private static void WriteStrings(Utf8JsonWriter writer, string name, IEnumerable<string> values)
    {
        writer.WriteStartArray(name);
        foreach (var value in values)
            writer.WriteStringValue(value);
        writer.WriteEndArray();
    }
}
