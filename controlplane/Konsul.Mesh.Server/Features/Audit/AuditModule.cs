using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Features.Ca;

namespace Konsul.Mesh.Server.Features.Audit;

/// <summary>The audit log.</summary>
internal static class AuditModule
{
    /// <summary>Null without --audit-file.</summary>
    public static AuditLog? Create(ServerContext server, CaModule ca)
    {
        if (server.Settings.Audit.File is null)
            return null;
        var file = new AuditFile(server.Settings.Audit, server.Time);
        file.Create();
        var writer = server.Own(new AuditWriter(file, server.Parts.Metrics, server.Time, server.Logger<AuditWriter>()));
        var formatter = new AuditFormatter(
            server.State.NodeName, c => ca.Authority.IsOpen ? ca.Certificate.Verify(c).Id?.ToString() : null, server.Time);
        return new AuditLog(writer, formatter, server.State, server.Acl, server.Time);
    }
}
