using System.Globalization;
using Google.Protobuf;
using Grpc.Core;
using Konsul.Mesh.Etcd.Batches;
using Konsul.Mesh.Etcd.Client;
using Konsul.Mesh.Etcd.Protocol;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Etcd.Leadership;

/// <summary>
/// This server's etcd lease, which holds its registry entry and any leadership. It is timed on the monotonic clock from when the renewal
/// was sent and abandoned 10% early, so it expires locally before it does in etcd.
/// </summary>
internal sealed class LeaseSession(EtcdClient client, LogKeys keys, string node, TimeSpan ttl, TimeProvider time, ILogger logger)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan RevokeTimeout = TimeSpan.FromSeconds(2);

    private TaskCompletionSource _woken = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private LeaderView _view = LeaderView.Unknown;
    private ulong _snapshotIndex;
    private ulong _registered = ulong.MaxValue;
    private long _lease;
    private long _until;
    private long _renewal;
    private volatile bool _mayLead = true;

    /// <summary>Raised on the session's task when the view has changed.</summary>
    public event Action? Changed;

    /// <summary>Never reports leadership past the lease's expiry, even if the session is stalled.</summary>
    public LeaderView View
    {
        get
        {
            var view = Volatile.Read(ref _view);
            return view.Mine && time.GetTimestamp() >= view.Until ? LeaderView.Unknown with { Term = view.Term } : view;
        }
    }

    /// <summary>The lease ID, or 0. Keys attached to it are deleted when this server goes away.</summary>
    public long Lease => Volatile.Read(ref _lease);

    /// <summary>Publishes this server's snapshot index, so that later entries are retained.</summary>
    public void Register(ulong snapshotIndex)
    {
        Volatile.Write(ref _snapshotIndex, snapshotIndex);
        Wake();
    }

    /// <inheritdoc cref="EtcdLog.AllowLeadership"/>
    public void AllowLeadership(bool isAllowed)
    {
        _mayLead = isAllowed;
        Wake();
    }

    /// <summary>The leader's key has changed, or something is to be registered.</summary>
    public void Wake() => Volatile.Read(ref _woken).TrySetResult();

    public async Task RunAsync(CancellationToken stop)
    {
        var warned = false;
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await HoldAsync(() => warned = false, stop);
            }
            catch (RpcException e) when (!stop.IsCancellationRequested)
            {
                logger.Log(warned ? LogLevel.Debug : LogLevel.Warning,
                    "Cannot obtain an etcd lease, so this server cannot become leader: {Reason}", CallFaults.Text(e));
                warned = true;
            }
            catch (Exception) when (stop.IsCancellationRequested)
            {
                break;
            }

            Lose();
            await Task.Delay(Pause, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await LeaveAsync();
    }

    /// <summary>Returns or throws when the lease is lost.</summary>
    private async Task HoldAsync(Action held, CancellationToken stop)
    {
        var sent = time.GetTimestamp();
        var grant = await client.GrantAsync(ttl, stop);
        _registered = ulong.MaxValue;
        Volatile.Write(ref _lease, grant.ID);
        Renewed(sent, grant.TTL);
        held();
        while (true)
        {
            await RegisterAsync(stop);
            await CampaignAsync(stop);
            if (_view.Mine && !_mayLead)
            {
                await LeaveAsync();
                return;
            }

            if (!await WokenBeforeRenewalAsync(stop) && !await RenewAsync(stop))
            {
                logger.LogWarning("Lost the etcd lease");
                return;
            }
        }
    }

    /// <returns>False: it is time to renew.</returns>
    private async Task<bool> WokenBeforeRenewalAsync(CancellationToken stop)
    {
        var left = LeftUntil(_renewal, time.GetTimestamp());
        if (left <= TimeSpan.Zero)
        {
            return false;
        }

        try
        {
            await _woken.Task.WaitAsync(left, time, stop);
            Volatile.Write(ref _woken, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
            return true;
        }
        catch (TimeoutException)
        {
            return false;
        }
    }

    private async Task<bool> RenewAsync(CancellationToken stop)
    {
        while (true)
        {
            var sent = time.GetTimestamp();
            var left = LeftUntil(_until, sent);
            if (left <= TimeSpan.Zero)
            {
                return false;
            }

            try
            {
                // Use a third of the remaining time, leaving room to retry on another member.
                var seconds = await client.KeepAliveAsync(_lease, Max(left / 3, Pause), stop);
                if (seconds == 0)
                {
                    return false;
                }

                Renewed(sent, seconds);
                return true;
            }
            catch (RpcException e) when (!stop.IsCancellationRequested && CallFaults.Of(e) != CallFault.NoLease)
            {
                await Task.Delay(Pause, time, stop);
            }
        }
    }

    private void Renewed(long sent, long seconds)
    {
        // Clamp the server's TTL, so that a bad value cannot make the lease endless.
        var life = TimeSpan.FromSeconds(Math.Clamp(seconds, 0, (long)Math.Ceiling(ttl.TotalSeconds)));
        _until = sent + (long)(life.TotalSeconds * 0.9 * time.TimestampFrequency);
        _renewal = sent + (long)(life.TotalSeconds / 3 * time.TimestampFrequency);
        if (_view.Mine)
        {
            Volatile.Write(ref _view, _view with { Until = _until });
        }
    }

    private TimeSpan LeftUntil(long then, long now) => time.GetElapsedTime(now, then);

    private async Task RegisterAsync(CancellationToken stop)
    {
        var index = Volatile.Read(ref _snapshotIndex);
        if (index == _registered)
        {
            return;
        }

        try
        {
            var value = ByteString.CopyFromUtf8(index.ToString(CultureInfo.InvariantCulture));
            await client.PutAsync(new PutRequest { Key = keys.Server(node), Value = value, Lease = _lease }, stop);
            _registered = index;
        }
        catch (RpcException e) when (CallFaults.Of(e) == CallFault.NoSpace)
        {
            // The lease stays valid; register once etcd has space.
        }
    }

    private async Task CampaignAsync(CancellationToken stop)
    {
        var claim = new TxnRequest();
        claim.Compare.Add(new Compare { Key = keys.Leader, Target = Compare.Types.CompareTarget.Create, CreateRevision = 0 });
        claim.Success.Add(new RequestOp
        {
            RequestPut = new PutRequest { Key = keys.Leader, Value = ByteString.CopyFromUtf8(node), Lease = _lease },
        });
        var read = new RangeRequest { Key = keys.Leader };
        claim.Failure.Add(new RequestOp { RequestRange = read });
        try
        {
            // Reading first: a transaction that could write goes through etcd's log even if it does not.
            var current = await client.RangeAsync(read, stop);
            if (current.Kvs.Count == 0 && _mayLead)
            {
                var answer = await client.TxnAsync(claim, stop);
                if (answer.Succeeded)
                {
                    PublishView(new LeaderView(node, answer.Header.Revision, true, _until));
                    return;
                }

                current = answer.Responses is [{ ResponseRange: { } range }] ? range : current;
            }

            PublishView(current.Kvs is [var leader]
                ? new LeaderView(LeaderName(leader.Value), leader.CreateRevision, leader.Lease == _lease, leader.Lease == _lease ? _until : 0)
                : LeaderView.Unknown with { Term = _view.Term });
        }
        catch (RpcException e) when (CallFaults.Of(e) == CallFault.NoSpace)
        {
            PublishView(LeaderView.Unknown with { Term = _view.Term });
        }
        catch (RpcException e) when (CallFaults.Of(e) is CallFault.Unavailable or CallFault.Busy)
        {
            // The renewal decides whether the lease is lost; what is known of the leader stays.
        }
    }

    private static string LeaderName(ByteString value) => value.Length <= 256 ? value.ToStringUtf8() : "";

    private void PublishView(LeaderView view)
    {
        var before = _view;
        Volatile.Write(ref _view, view);
        if ((view.Leader, view.Term, view.Mine) != (before.Leader, before.Term, before.Mine))
        {
            Changed?.Invoke();
        }
    }

    private void Lose()
    {
        Volatile.Write(ref _lease, 0);
        PublishView(LeaderView.Unknown with { Term = _view.Term });
    }

    /// <summary>Revokes the lease, so that another server can become leader immediately.</summary>
    private async Task LeaveAsync()
    {
        var lease = _lease;
        Lose();
        if (lease == 0)
        {
            return;
        }

        try
        {
            await client.RevokeAsync(lease, RevokeTimeout, CancellationToken.None);
        }
        catch (RpcException e)
        {
            logger.LogDebug("Failed to revoke the etcd lease; it will expire: {Reason}", CallFaults.Text(e));
        }
    }

    private static TimeSpan Max(TimeSpan a, TimeSpan b) => a > b ? a : b;
}
