using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Kv;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Authorization;

/// <summary>
/// The security settings in force. They are part of the replicated state, so a server enforces them whatever its own options say.
/// <para>
/// Options can only tighten them. A starting server records its options, and raises the settings to what those require. Only
/// <see cref="ChangeAsync"/> lowers them, and never below a server's options, because that server's next start would undo it. So the
/// stored settings satisfy all recorded options, and the servers agree once they have registered.
/// </para>
/// </summary>
internal sealed class ClusterSecurity
{
    private static readonly string Key = StoredSecurity.Store.KeyOf("");

    private readonly ReplicatedState _state;
    private readonly SecurityOptions _own;
    private readonly bool _isOpenedOnPurpose;
    private readonly ILogger _log;
    private volatile Decoded? _decoded;
    private SecuritySettings _announced;

    public ClusterSecurity(ReplicatedState state, ServerSettings settings, ILogger<ClusterSecurity> log)
    {
        _state = state;
        _own = SecurityOptions.Of(settings);
        _isOpenedOnPurpose = settings.IsInsecure;
        _log = log;
        _announced = Current;
        state.Changed += _ => Announce();
    }

    /// <summary>Raised on the log's loop with the settings before and after; must return at once.</summary>
    public event Action<SecuritySettings, SecuritySettings>? Changed;

    /// <summary>Follows the newest view without delay, so no state is ever visible under weaker settings than its own.</summary>
    public SecuritySettings Current
    {
        get
        {
            var view = _state.View;
            if (view.Kv.Get(Key) is not { } entry)
            {
                return BeforeFirstRecord(view);
            }

            if (_decoded is { } known && known.Bytes.Equals(entry.Value))
            {
                return known.Settings;
            }

            var settings = WithOwnOptions(StoredSecurity.Store.Read(view)!).Settings;
            _decoded = new Decoded(entry.Value, settings);
            return settings;
        }
    }

    public bool HasAcls => Current.Acl != AclMode.Off;

    public bool AllowsCallsByDefault => Current.DefaultIntention == IntentionAction.Allow;

    /// <summary>The options of the current members that have recorded theirs.</summary>
    public static SortedDictionary<string, SecurityOptions> OptionsOfMembers(StateView view)
    {
        var members = view.Cluster.Servers.Select(server => server.Name).ToHashSet();
        var recorded = StoredSecurity.Store.Read(view)?.Servers ?? [];
        return new(recorded.Where(server => members.Contains(server.Key)).ToDictionary(), StringComparer.Ordinal);
    }

    /// <summary>Records this server's options. Call once it is a member.</summary>
    public async Task RegisterAsync(CancellationToken cancellation)
    {
        var settings = await UpdateAsync(stored => stored.Settings, cancellation);
        foreach (var overridden in _own.OverriddenBy(settings))
        {
            _log.LogWarning("{Overridden} Only `konsulctl security set` weakens the cluster's settings", overridden);
        }
    }

    public Task TightenAsync(Func<SecuritySettings, SecuritySettings> change, CancellationToken cancellation) =>
        UpdateAsync(stored => stored.Settings.AtLeast(change(stored.Settings)), cancellation);

    /// <exception cref="ApiException">409: a server's options require stricter settings, or it would not follow them.</exception>
    public Task<SecuritySettings> ChangeAsync(Func<SecuritySettings, SecuritySettings> change, CancellationToken cancellation) =>
        UpdateAsync(
            stored =>
            {
                RequireAllRegistered(stored.Servers);
                return RequireAllowed(change(stored.Settings), stored.Servers);
            },
            cancellation);

    /// <summary>A restore brings back the snapshot's stricter settings, and weakens none.</summary>
    public StateView KeepThroughRestore(StateView snapshot)
    {
        var saved = StoredSecurity.Store.Read(snapshot)?.Settings ?? SecuritySettings.Weakest;
        var kept = new StoredSecurity(Current.AtLeast(saved), OptionsOfMembers(_state.View));
        var write = StoredSecurity.Store.Write(kept);
        return IsStored(snapshot, write) ? snapshot : StateStore.Preview(snapshot, [write]).View!;
    }

    private static bool IsStored(StateView view, KvSet write) => view.Kv.Get(Key)?.Value.Span.SequenceEqual(write.Value.Span) == true;

    private static SecuritySettings RequireAllowed(SecuritySettings wanted, SortedDictionary<string, SecurityOptions> servers)
    {
        var required = SecuritySettings.RequiredBy(servers.Values);
        if (wanted.Acl < required.Acl)
        {
            var restart = wanted.Acl == AclMode.Off ? "without --acl-enabled" : "with --acl-default-policy allow";
            throw Refusal(options => options.Acl > wanted.Acl, restart);
        }

        if (required.KeyListPolicy && !wanted.KeyListPolicy)
        {
            throw Refusal(options => options.KeyListPolicy, "without --acl-key-list-policy");
        }

        if (required.DefaultIntention == IntentionAction.Deny && wanted.DefaultIntention == IntentionAction.Allow)
        {
            throw Refusal(options => options.DefaultIntention != IntentionAction.Allow, "with --default-intention-policy allow");
        }

        return wanted;

        ApiException Refusal(Func<SecurityOptions, bool> isStricter, string restart)
        {
            var names = string.Join(", ", servers.Where(server => isStricter(server.Value)).Select(server => server.Key));
            return new ApiException(
                409,
                $"Nothing was changed, because the servers' options would undo it at their next start: first restart {names} {restart}");
        }
    }

    private void RequireAllRegistered(SortedDictionary<string, SecurityOptions> servers)
    {
        var unknown = AnnouncedFeatures.Members(_state.View).Select(member => member.Name).Except(servers.Keys).ToList();
        if (unknown.Count > 0)
        {
            throw new ApiException(
                409,
                $"Nothing was changed, because not every server follows these settings: upgrade or remove {string.Join(", ", unknown)}");
        }
    }

    /// <summary>Reads, changes and writes the record, again if another server wrote it in between.</summary>
    private async Task<SecuritySettings> UpdateAsync(Func<StoredSecurity, SecuritySettings> change, CancellationToken cancellation)
    {
        while (true)
        {
            await _state.BarrierAsync(cancellation);
            var view = _state.View;
            var (stored, index) = StoredSecurity.Store.ReadWithIndex(view, "");
            var current = WithOwnOptions(new StoredSecurity(stored?.Settings ?? BeforeFirstRecord(view), OptionsOfMembers(view)));
            var write = StoredSecurity.Store.Write(current with { Settings = change(current) }, cas: index);
            if (IsStored(view, write) || await _state.CheckAndSetAsync(write, cancellation))
            {
                return Current;
            }
        }
    }

    private StoredSecurity WithOwnOptions(StoredSecurity stored)
    {
        SortedDictionary<string, SecurityOptions> servers = new(stored.Servers, StringComparer.Ordinal) { [_state.NodeName] = _own };
        return new StoredSecurity(stored.Settings.AtLeast(SecuritySettings.RequiredBy(servers.Values)), servers);
    }

    /// <summary>Data from 0.5.0 or earlier does not say whether ACLs are on, but a management token shows that they were.</summary>
    private SecuritySettings BeforeFirstRecord(StateView view)
    {
        var hasTokensToProtect = _own.Acl == AclMode.Off && view.Acl.BootstrapIndex > 0 && !_isOpenedOnPurpose;
        return new SecuritySettings(
            hasTokensToProtect ? AclMode.Deny : _own.Acl, _own.KeyListPolicy, _own.DefaultIntention ?? IntentionAction.Deny);
    }

    private void Announce()
    {
        var before = _announced;
        _announced = Current;
        if (before != _announced)
        {
            Changed?.Invoke(before, _announced);
        }
    }

    /// <summary>Requests ask for the settings, so the record is decoded only when its bytes are new.</summary>
    private sealed record Decoded(ReadOnlyMemory<byte> Bytes, SecuritySettings Settings);
}
