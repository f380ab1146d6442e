using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Server.Features.Audit;
using Konsul.Mesh.Server.Features.Ca;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Startup;

/// <summary>The audit log.</summary>
internal sealed partial class KonsulServer
{
    /// <summary>Null without --audit-file.</summary>
    private AuditLog? BuildAuditLog(
        ServerParts parts, ReplicatedState state, IAclResolver acl, CaManager authority, ServerCertificate certificate)
    {
        if (_settings.Audit.File is null)
            return null;
        var file = new AuditFile(_settings.Audit, parts.Time);
        file.Create();
        var writer = Own(new AuditWriter(file, parts.Metrics, parts.Time, parts.Logging.Factory.CreateLogger<AuditWriter>()));
        var formatter = new AuditFormatter(state.NodeName, c => authority.IsOpen ? certificate.Verify(c).Id?.ToString() : null, parts.Time);
        return new AuditLog(writer, formatter, state, acl, parts.Time);
    }
}
