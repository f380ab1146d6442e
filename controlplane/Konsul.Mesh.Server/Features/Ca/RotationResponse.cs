using System.Text.Json;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Ca.Rotation;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.State.Authority;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>Writes the CA configuration and rotation status.</summary>
internal static class RotationResponse
{
    public static void WriteConfiguration(Utf8JsonWriter writer, CaSettings settings, VaultSettings? vault, CaTable ca)
    {
        writer.WriteStartObject();
        writer.WriteString("Provider", vault is null ? CaProviders.BuiltIn : CaProviders.Vault);
        writer.WriteStartObject("Config");
        if (vault is not null)
            VaultProviderConfig.Write(writer, vault);
        writer.WriteDuration("LeafCertTTL", settings.LeafTtl);
        writer.WriteDuration("RootCertTTL", settings.RootTtl);
        writer.WriteNumber("CSRMaxPerSecond", settings.CsrMaxPerSecond);
        writer.WriteNumber("CSRMaxConcurrent", settings.CsrMaxConcurrent);
        writer.WriteString("PrivateKeyType", settings.Key.Type);
        writer.WriteNumber("PrivateKeyBits", settings.Key.Bits);
        writer.WriteEndObject();
        writer.WriteNull("State");
        writer.WriteBoolean("ForceWithoutCrossSigning", false);
        writer.WriteIndexes(
            ca.Config?.CreateIndex ?? ca.Roots.Min(r => r.CreateIndex), ca.Config?.ModifyIndex ?? ca.Roots.Min(r => r.CreateIndex));
        writer.WriteEndObject();
    }

    public static void WriteRotation(
        Utf8JsonWriter writer, CaTable ca, RotationStatus status, RotationPolicy policy, IssuerHealth? issuer,
        (int Servers, int Proxies) missing)
    {
        writer.WriteStartObject();
        writer.WriteString("Stage", status.Stage switch
        {
            RotationStage.Publishing => "publishing",
            RotationStage.Retiring => "retiring",
            _ => "idle",
        });
        writer.WriteString("ActiveRootID", status.Active.Id);
        writer.WriteTime("ActiveNotAfter", status.Active.NotAfter);
        if (status.Active.IsIntermediate)
            writer.WriteBoolean("ActiveIsIntermediate", true);
        writer.WriteTime("RotatesAt", issuer?.RenewAt ?? policy.RenewAt(status.Active));
        if (issuer is not null)
        {
            writer.WriteStartObject("Issuer");
            writer.WriteString("Kind", issuer.Status.Kind.ToString());
            writer.WriteString("Description", issuer.Status.Description);
            writer.WriteString("Problem", issuer.Status.Problem);
            writer.WriteBoolean("Overdue", issuer.IsOverdue(status.Now));
            writer.WriteEndObject();
        }

        if (ca.Rotation is { } rotation)
        {
            writer.WriteStartObject("Publishing");
            writer.WriteString("RootID", rotation.RootId);
            writer.WriteString("Reason", rotation.Reason);
            writer.WriteTime("StartedAt", rotation.StartedAt);
            writer.WriteTime("WaitUntil", rotation.WaitUntil);
            writer.WriteBoolean("CrossSigned", ca.Roots.First(r => r.Id == rotation.RootId).CrossSigned is not null);
            writer.WriteNumber("ServersBehind", missing.Servers);
            writer.WriteNumber("ProxiesBehind", missing.Proxies);
            writer.WriteEndObject();
        }

        writer.WritePropertyName("Retiring");
        writer.WriteList(ca.Roots.Where(r => r.RotatedOutAt is not null), static (w, root) =>
        {
            w.WriteStartObject();
            w.WriteString("RootID", root.Id);
            w.WriteTime("RotatedOutAt", root.RotatedOutAt ?? default);
            w.WriteTime("TrustedUntil", root.TrustedUntil ?? default);
            w.WriteEndObject();
        });
        writer.WriteEndObject();
    }
}
