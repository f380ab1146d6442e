using System.Threading.Channels;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Server.Scheduling;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Authority;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.Telemetry.Conditions;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Keys;

/// <summary>Follows the key in use: updates the key file after a rotation, and acquires the key if this server missed it.</summary>
internal sealed class KeyFollower : IAsyncDisposable
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(5);
    private readonly Channel<bool> _changes = Channel.CreateBounded<bool>(1);
    private readonly ReplicatedState _state;
    private readonly Keyring _keys;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly PeriodicTask _task;
    private string _activeId = "";

    public KeyFollower(ReplicatedState state, Keyring keys, TimeProvider time, ILogger<KeyFollower> log)
    {
        (_state, _keys, _time, _log) = (state, keys, time, log);
        _task = new PeriodicTask("Cannot follow the key-encryption key", FollowAsync, TimeSpan.Zero, time, log);
    }

    public void Start()
    {
        _state.Changed += OnChanged;
        _changes.Writer.TryWrite(true);
        _task.Start();
    }

    public ValueTask DisposeAsync()
    {
        _state.Changed -= OnChanged;
        return _task.DisposeAsync();
    }

    private void OnChanged(StateChange change)
    {
        if (change.Restored || change.Topics.Contains(Topic.CaRoots))
            _changes.Writer.TryWrite(true);
    }

    private async Task FollowAsync(CancellationToken cancellation)
    {
        await _changes.Reader.ReadAsync(cancellation);
        var reported = "";
        var lacksKey = new Condition(_log, "encryption-key", "Give this server the key that the others use, in `--ca-kek-file`.");
        while (await TryActivateAsync(cancellation) is { } error)
        {
            if (error != reported)
                _log.LogError("Cannot switch to the key-encryption key in use, retrying: {Reason}", error);
            reported = error;
            lacksKey.Fail($"Cannot switch to the key-encryption key in use: {error}");
            await Task.Delay(RetryAfter, _time, cancellation);
        }

        lacksKey.Clear();
    }

    /// <returns>The error, or null.</returns>
    private async Task<string?> TryActivateAsync(CancellationToken cancellation)
    {
        if (_state.View.Ca is not { } ca)
            return null;
        try
        {
            if ((_keys.Find(ca) ?? await _keys.AcquireAsync(k => k.Opens(ca), cancellation)) is not { } key)
                return $"{_keys.SourceName} does not have it";
            if (key.Id != _activeId)
            {
                await _keys.ActivateAsync(key, cancellation);
                _log.LogInformation("Using key-encryption key {KeyId} from {Source}", key.Id, _keys.SourceName);
                _activeId = key.Id;
            }

            return null;
        }
        catch (StartupException e)
        {
            return e.Message;
        }
    }
}
