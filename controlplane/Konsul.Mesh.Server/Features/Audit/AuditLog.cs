using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Network;
using Konsul.Mesh.State.Sessions;

namespace Konsul.Mesh.Server.Features.Audit;

/// <summary>This server's audit log, shared by all of its APIs.</summary>
internal sealed class AuditLog
{
    private readonly ReplicatedState _state;
    private long _lastId;

    public AuditLog(AuditWriter writer, AuditFormatter formatter, ReplicatedState state, IAclResolver acl, TimeProvider time)
    {
        (Writer, Formatter, _state, Acl, Reads) = (writer, formatter, state, acl, new RecordedReads(time));
        state.Committed += OnCommitted;
    }

    public AuditWriter Writer { get; }

    public AuditFormatter Formatter { get; }

    public IAclResolver Acl { get; }

    public RecordedReads Reads { get; }

    public long NextId() => Interlocked.Increment(ref _lastId);

    public void Enqueue(in AuditRecord record) => Writer.Enqueue(Formatter.Format(record));

    public Task<bool> TryWriteAsync(in AuditRecord record) => Writer.TryWriteAsync(Formatter.Format(record));

    /// <summary>Hides what may be a token's secret: users mistake it for the accessor ID, and legacy routes had it in the path.</summary>
    public string Redact(string path)
    {
        if (!AuditPolicy.IsAboutTokens(path))
            return path;
        var (acl, segments) = (_state.View.Acl, path.Split('/'));
        var expectsToken = segments is [_, _, "acl", "token" or "info" or "clone" or "destroy", ..];
        return string.Join('/', segments.Select((segment, i) => i > 3 && MayBeSecret(segment) ? "<redacted>" : segment));

        // No path under /v1/auth/ takes a UUID, and an AppRole secret ID is one.
        bool MayBeSecret(string segment) => expectsToken
            ? segment is not ("" or "self" or "clone") && acl.Token(segment) is null
            : acl.TokenBySecret(segment) is not null || (segments[2] == "auth" && Guid.TryParse(segment, out _));
    }

    /// <summary>Runs in the flow of the request that proposed the command.</summary>
    private static void OnCommitted(Command command)
    {
        if (AuditScope.Current is not { } scope || command is RenewSession or UpdateCoordinates)
            return;
        scope.Changed = true;
        foreach (var resource in CommandResources.Of(command))
            scope.Add(resource);
    }
}
