using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.Core;
using Konsul.Mesh.Proxy.Sidecar.Joining;
using Konsul.Mesh.Proxy.Sidecar.Options;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Sidecar;

/// <summary>Applies reloadable options, and logs the changes that need a restart.</summary>
/// <param name="initial">The options that the process started with.</param>
internal sealed class OptionReload(OptionValues initial, ServerPool servers, ServerTrust trust, SidecarState state, ILogger log)
{
    private static readonly string[] Reloadable = [CommonOptions.LogLevel, "token", "upstream", "protocol"];

    private volatile List<string> _late = [];

    /// <summary>Null until the engine exists.</summary>
    public ProxyEngine? Engine { get; set; }

    public IEnumerable<SettingError> Errors =>
        _late.Select(name => new SettingError(SettingError.Restart, $"the changed option {Spell(name)}", "It is read only at startup."));

    /// <exception cref="StartupException">The options are inconsistent; nothing was changed.</exception>
    public void Apply(OptionValues values)
    {
        var next = SidecarOptions.From(values);
        if (initial.TextOrNull("login-method") is null && next.Token != servers.Credential.Secret)
        {
            servers.UseToken(next.Token);
        }

        if (next.ServerRoots is { } roots)
        {
            trust.Reload(roots);
        }

        if (next.Service is { } service)
        {
            state.Registration?.Change(service.Protocol, service.Upstreams);
        }

        // The unit's reload may just have installed the rule that an upstream was waiting for.
        state.RetryRejected();

        var changed = values.DifferingFrom(initial).Except(Reloadable);
        if (next.Redis is { } redis && Engine?.RateLimits.TryReconfigureRedis(redis) == true)
        {
            changed = changed.Except(RedisOptionsReader.Options.Select(option => option.Name));
        }

        var late = _late = changed.Order().ToList();
        if (late.Count > 0)
        {
            log.LogWarning("Changed options that require a restart: {Options}", string.Join(", ", late.Select(Spell)));
        }
    }

    private string Spell(string option) => initial.Spelling[option];
}
