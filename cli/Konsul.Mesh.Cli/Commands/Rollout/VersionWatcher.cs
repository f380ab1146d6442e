using Konsul.Mesh.Contracts.Rollouts;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Cli.Commands.Rollout;

/// <summary>Follows a guarded version until it is released or rejected.</summary>
/// <remarks>
/// It follows the version's state and not one rollout, because a version may have none yet, or get another after the first was superseded.
/// The servers bound the length of a trial. Only the time in which the service has no trial counts toward the timeout.
/// </remarks>
internal sealed class VersionWatcher
{
    public static readonly TimeSpan DefaultStartTimeout = TimeSpan.FromMinutes(10);

    private readonly Invocation _run;
    private readonly VersionName _name;
    private readonly TimeSpan _startTimeout;
    private readonly RolloutProgress _progress;
    private readonly PatientRequests _requests;
    private string _lastNews = "";

    public VersionWatcher(Invocation run, VersionName name, TimeSpan startTimeout)
    {
        (_run, _name, _startTimeout) = (run, name, startTimeout);
        _progress = new(run);
        _requests = new(run, _progress);
    }

    /// <summary>Whether the version is released, and another one of its service has been released since.</summary>
    public bool IsRollback { get; private set; }

    public async Task<VersionView> WatchAsync()
    {
        var fate = $"The servers go on with the deployment. To follow it, run: konsulctl rollout status {_name.Arguments} --watch";
        var version = await _requests.ExplainLossAsync(fate, PollAsync);
        if (version is { IsUndecided: false })
            return version;

        var timeout = DurationText.Format(_startTimeout);
        throw new CliException(CliExit.Timeout, version is null
            ? $"{_name} has no instance after {timeout}; check that its instances run, that they name this version and ask for a guard, "
                + "and that the token may read the service"
            : $"the trial of {_name} has not begun after {timeout}; run konsulctl check to see whether its instances are healthy");
    }

    /// <returns>The version with its verdict or, after the timeout, as it was last seen.</returns>
    private async Task<VersionView?> PollAsync()
    {
        var time = _run.Environment.Time;
        var idleSince = time.GetTimestamp();
        var path = VersionsClient.PathOfService(_name);
        while (true)
        {
            var ofService = await _requests.SendAsync(cancellation => _run.Api.GetAsync(path, cancellation), VersionView.ReadList);
            var version = VersionsClient.Select(ofService, _name);
            var released = ofService.FindAll(any => any.State == VersionState.Released);
            IsRollback = version is { State: VersionState.Released } && released.Exists(other => other.CameAfter(version));
            _requests.IsStarted = true;
            if (version?.Rollout is { } rollout)
                _progress.ShowPlan(rollout);
            if (version is { IsUndecided: false })
                return version;

            Show(version);
            if (version is not null && ofService.Exists(any => any.State == VersionState.Trial))
                idleSince = time.GetTimestamp();
            if (time.GetElapsedTime(idleSince) >= _startTimeout)
                return version;
            await _requests.PauseAsync();
        }
    }

    private bool IsWatched(RolloutView? rollout) => rollout is not null && _lastNews == NewsOf(rollout);

    private static string NewsOf(RolloutView rollout) => $"Watching rollout {rollout.Id}";

    private void Show(VersionView? version)
    {
        if (version?.LatestRollout is { Status: RolloutStatusName.Superseded } superseded && IsWatched(superseded))
            _progress.Say($"Rollout {superseded.ShortId} superseded: {superseded.Report.Reason}");

        var news = version switch
        {
            null => $"Waiting for an instance of {_name}",
            { Rollout: { } running } => NewsOf(running),
            _ => $"Waiting for the trial of {_name}",
        };
        if (news != _lastNews)
            _progress.Say(news);
        _lastNews = news;
        if (version?.Rollout is { } trial)
            _progress.Update(trial);
    }
}
