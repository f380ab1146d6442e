using System.Diagnostics.Metrics;
using Konsul.Mesh.AspNetCore.Configuration;
using Konsul.Mesh.AspNetCore.Inbound;
using Konsul.Mesh.AspNetCore.Membership;
using Konsul.Mesh.AspNetCore.Outbound;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Proxy.Core.Outbound;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Konsul.Mesh.AspNetCore;

/// <summary>
/// One member from its start to its disposal, with the settings and the services of one container. Its clock is always the system's,
/// because certificates expire by it.
/// </summary>
internal sealed class MemberRun : IAsyncDisposable
{
    private const string MeterName = "Konsul.Mesh";

    private readonly IServiceProvider _services;
    private readonly ILogger _log;
    private readonly List<IDisposable?> _watchers = [];
    private readonly Lock _reloading = new();
    private readonly TaskCompletionSource _disposing = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Task<InProcessDialer?> _joined;
    private UnmeshedLookups? _lookups;

    /// <param name="predecessor">Is disposed before this one starts, because it has the same ID and the same ports.</param>
    public MemberRun(AppSettings settings, IServiceProvider services, UpstreamPorts upstreams, MemberRun? predecessor)
    {
        Settings = settings;
        _services = services;
        _log = services.GetRequiredService<ILogger<KonsulMesh>>();

        // StartAsync starts the member's loops, which run for the life of the app. SuppressFlow keeps them from inheriting the caller's
        // async locals, such as the Activity of a request.
        using (ExecutionContext.SuppressFlow())
        {
            Starting = Task.Run(() => StartAsync(upstreams, predecessor));
            _joined = Task.Run(JoinAsync);
        }
    }

    /// <summary>Identifies the container.</summary>
    public AppSettings Settings { get; }

    /// <summary>Fails with an <see cref="OptionsValidationException"/> if a setting is invalid, or its address cannot be bound.</summary>
    public Task<InProcessMember> Starting { get; }

    /// <summary>Null unless it has started.</summary>
    public InProcessMember? Member => Starting.IsCompletedSuccessfully ? Starting.GetAwaiter().GetResult() : null;

    /// <summary>Null unless it has joined.</summary>
    public InProcessDialer? Dialer => _joined.IsCompletedSuccessfully ? _joined.GetAwaiter().GetResult() : null;

    /// <returns>Null if it was disposed before it joined.</returns>
    public async Task<InProcessDialer?> JoinedAsync()
    {
        await Starting.ConfigureAwait(false);
        return await _joined.ConfigureAwait(false);
    }

    public async ValueTask DisposeAsync()
    {
        _disposing.TrySetResult();
        await ((Task)_joined).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _lookups?.Dispose();
        _watchers.ForEach(watcher => watcher?.Dispose());
        if (Member is { } member)
        {
            await member.DisposeAsync().ConfigureAwait(false);
        }
    }

    private async Task<InProcessMember> StartAsync(UpstreamPorts upstreams, MemberRun? predecessor)
    {
        await (predecessor?.DisposeAsync() ?? ValueTask.CompletedTask);
        InProcessMember? member = null;
        try
        {
            var settings = Settings.Read(Settings.Options);
            if (Settings.Options.Enabled == false)
            {
                _log.LogWarning("Joining the mesh, because {Setting} was not false yet in Build().", SettingNames.Spelling["enabled"]);
            }

            foreach (var key in Settings.Options.Settings.Keys.Where(SettingNames.IsObsolete))
            {
                _log.LogWarning("The setting Konsul:Mesh:{Key} is obsolete and has no effect. Remove it.", key);
            }

            upstreams.Open(Settings.UpstreamPortsOf(settings));
            var app = _services.GetRequiredService<MemoryTransport>();
            var checks = ChosenChecks.Of(_services, settings.HealthCheckTags, Settings.Options.HealthCheckPredicate, _log);
            var meter = _services.GetRequiredService<IMeterFactory>().Create(MeterName);
            member = new InProcessMember(settings, app, checks, _services.GetRequiredService<ILoggerFactory>(), meter, TimeProvider.System);
            await member.StartAsync(upstreams);
            WatchSettings(member, settings);
            _ = StopAppOnFaultAsync(member);
            return member;
        }
        catch (StartupException e)
        {
            upstreams.Dispose();
            await (member?.DisposeAsync() ?? ValueTask.CompletedTask);
            throw new OptionsValidationException(Options.DefaultName, typeof(KonsulMeshOptions), [Redactor.Redact(e.Message)]);
        }
    }

    private async Task<InProcessDialer?> JoinAsync()
    {
        await ((Task)Starting).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (Member?.JoinedAsync() is not { } joining || await Task.WhenAny(joining, _disposing.Task) != joining)
        {
            return null;
        }

        var dialer = await joining;
        _lookups = new UnmeshedLookups(dialer, _log);
        return dialer;
    }

    private void WatchSettings(InProcessMember member, MeshSettings settings)
    {
        _watchers.Add(Settings.OnChange(() => Reload(hasFileChanged: false)));
        foreach (var path in new[] { settings.Sidecar.TokenFile, settings.Sidecar.ServerRootsFile }.OfType<string>())
        {
            _watchers.Add(new FileWatcher(path, () => Reload(hasFileChanged: true), TimeProvider.System));
        }

        // The app's configuration reports every change, and usually several times.
        void Reload(bool hasFileChanged)
        {
            try
            {
                lock (_reloading)
                {
                    var next = Settings.Read(Settings.Options);
                    if (hasFileChanged || next.Values.DifferingFrom(settings.Values).Any())
                    {
                        member.Reload(next);
                        settings = next;
                    }
                }
            }
            catch (StartupException e)
            {
                _log.LogError("Keeping the previous mesh settings: {Reason}", Redactor.Redact(e.Message));
            }
        }
    }

    /// <summary>Such a member would go on enforcing old intentions until its certificate expired.</summary>
    private async Task StopAppOnFaultAsync(InProcessMember member)
    {
        try
        {
            await member.Running;
        }
        catch (Exception e)
        {
            _log.LogCritical(e, "The mesh has failed, so the app is stopping.");
            _services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
        }
    }
}
