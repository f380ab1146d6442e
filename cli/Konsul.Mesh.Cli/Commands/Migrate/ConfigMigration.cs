using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Commands.Config;
using Konsul.Mesh.Cli.ConfigFiles;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;

namespace Konsul.Mesh.Cli.Commands.Migrate;

/// <summary>Copies config entries, each once those that it depends on are in place. Intentions are copied as one entry per
/// destination, so an allow never arrives without the denies beside it.</summary>
internal sealed class ConfigMigration(Migration migration)
{
    private const string Intentions = ServiceIntentions.KindWord;

    /// <summary>Consul cannot list its kinds. These are listed only to be reported.</summary>
    private static readonly string[] UnsupportedKinds =
    [
        "api-gateway", "http-route", "tcp-route", "inline-certificate", "file-system-certificate", "sameness-group",
        "control-plane-request-limit", "inference-gateway",
    ];

    private readonly TargetEntries _target = new();

    /// <summary>Every intention seen so far is at the target.</summary>
    private bool _intentionsComplete = !migration.MayFilterSilently;

    public async Task RunAsync(bool config, bool intentions)
    {
        if (migration.TargetsNamespace)
        {
            migration.Report.Skip("config entry", "(all)", "entries and intentions keep their namespace; copy them without --namespace");
            return;
        }

        List<JsonObject> listed = [];
        foreach (var kind in config ? ConfigEntryReader.AuthoredKinds.Remove(Intentions).Concat(UnsupportedKinds) : [])
        {
            listed.AddRange((await migration.ListSourceAsync(kind, migration.EntriesPath(kind))).Items);
        }

        if (intentions)
        {
            var (entries, complete) = await SourceIntentions.ListAsync(migration);
            listed.AddRange(entries);
            _intentionsComplete &= complete;
        }

        var wanted = listed.Select(Read).OfType<ConfigEntry>().ToList();
        if (wanted.Count == 0 || !await ReadTargetAsync())
        {
            return;
        }

        foreach (var warning in migration.DeniesByDefault ? [] : StricterPermissions.Warnings([.. wanted.OfType<ServiceIntentions>()]))
        {
            migration.Report.Warn(warning);
        }

        // A wildcard destination applies wherever no more specific intention does, so it must not stand in for one that was left behind.
        var wildcards = wanted.OfType<ServiceIntentions>().Where(e => IsWildcard(e.Name)).ToList();
        await CopyAsync(wanted.Where(e => !IsWildcard(e.Name)));
        foreach (var wildcard in wildcards.OrderBy(e => e.Name == Model.Intentions.Intention.Everything))
        {
            if (!_intentionsComplete && wildcard.Sources.Any(s => s.Action != "deny") && Difference(wildcard) is not null)
            {
                Skip(Intentions, wildcard.Name, "it could allow connections that an intention which was not copied denies");
            }
            else
            {
                await CopyAsync([wildcard]);
            }
        }
    }

    private static bool IsWildcard(string name) => Model.Intentions.Intention.IsWildcard(name);

    private static ConfigEntry Decode(JsonObject json) => ConfigEntryReader.Read(Encoding.UTF8.GetBytes(json.ToJsonString()));

    private ConfigEntry? Read(JsonObject json)
    {
        // Consul leaves out the name of the mesh entry.
        var (kind, name) = (json.Text("Kind"), json.Member("Name") is null ? json.Text("Kind") : ConfigCommands.NameOf(json));
        if (!ConfigEntryReader.IsKind(kind))
        {
            Skip(kind, name, "this kind of config entry is not supported");
            return null;
        }

        try
        {
            var entry = Decode(json);
            SupportedSettings.Require(entry);
            OpenSettings.Refuse(entry);
            if (entry is ExportedServices)
            {
                migration.Report.Warn($"{kind} \"{name}\" takes effect once its peerings are established at the target");
            }

            return entry with { CreateIndex = 0, ModifyIndex = 0 };
        }
        catch (ConfigEntryException e)
        {
            Skip(kind, name, e.Message);
            return null;
        }
    }

    private async Task<bool> ReadTargetAsync()
    {
        foreach (var kind in ConfigEntryReader.AuthoredKinds)
        {
            if (await migration.ListTargetAsync("config entry", migration.EntriesPath(kind)) is not { } entries)
            {
                return false;
            }

            foreach (var json in entries)
            {
                try
                {
                    _target.Set(kind, ConfigCommands.NameOf(json) is { Length: > 0 } name ? name : kind, Decode(json));
                }
                catch (ConfigEntryException e)
                {
                    // Check-and-set still protects it from being overwritten.
                    migration.Report.Warn($"cannot read {kind} \"{ConfigCommands.NameOf(json)}\" at the target: {e.Message}");
                }
            }
        }

        return true;
    }

    private string? Difference(ConfigEntry entry) => ConfigDiff.Of(_target.Find(entry.Kind, entry.Name), entry) is [var first, ..]
        ? first[2..first.IndexOf(": ", StringComparison.Ordinal)]
        : null;

    private async Task CopyAsync(IEnumerable<ConfigEntry> entries)
    {
        var pending = new List<ConfigEntry>();
        foreach (var entry in entries)
        {
            var difference = Difference(entry);
            if (_target.Find(entry.Kind, entry.Name) is null || migration.ShouldReplace(entry.Kind, entry.Name, difference))
            {
                pending.Add(entry);
            }
            else if (entry.Kind == Intentions && difference is not null)
            {
                _intentionsComplete = false;
            }
        }

        // Dependencies also run within a kind, as between resolvers, so pass over the rest until none of it becomes valid.
        for (var before = int.MaxValue; pending.Count < before;)
        {
            before = pending.Count;
            var blocked = new List<ConfigEntry>();
            foreach (var entry in pending)
            {
                if (Problem(entry) is null)
                {
                    await WriteAsync(entry);
                }
                else
                {
                    blocked.Add(entry);
                }
            }

            pending = blocked;
        }

        pending.ForEach(entry => Skip(entry.Kind, entry.Name, Problem(entry)!));
    }

    private string? Problem(ConfigEntry entry)
    {
        var old = _target.Find(entry.Kind, entry.Name);
        _target.Set(entry.Kind, entry.Name, entry);
        var problem = ConfigGraph.Problem(_target, entry.Kind, entry.Name);
        _target.Set(entry.Kind, entry.Name, old);
        return problem;
    }

    private async Task WriteAsync(ConfigEntry entry)
    {
        var old = _target.Find(entry.Kind, entry.Name);
        var path = $"/v1/config{ConfigCommands.CasQuery(old?.ModifyIndex ?? 0)}";
        if (await migration.WriteAsync(entry.Kind, entry.Name, old is not null, path, ConfigEntryWriter.ToBytes(entry)))
        {
            _target.Set(entry.Kind, entry.Name, entry);
        }
        else
        {
            _intentionsComplete &= entry.Kind != Intentions;
        }
    }

    private void Skip(string kind, string name, string reason)
    {
        migration.Report.Skip(kind, name, reason);
        _intentionsComplete &= kind != Intentions;
    }

    /// <summary>The target's entries, including those that a dry run pretends to write.</summary>
    private sealed class TargetEntries : IConfigEntrySet
    {
        private readonly Dictionary<string, SortedDictionary<string, ConfigEntry>> _kinds =
            ConfigEntryReader.Kinds.ToDictionary(kind => kind, _ => new SortedDictionary<string, ConfigEntry>(StringComparer.Ordinal));

        public ConfigEntry? Find(string kind, string name) => _kinds[kind].GetValueOrDefault(name);

        public IEnumerable<ConfigEntry> OfKind(string kind) => _kinds[kind].Values;

        public void Set(string kind, string name, ConfigEntry? entry)
        {
            _kinds[kind].Remove(name);
            if (entry is not null)
            {
                _kinds[kind].Add(name, entry);
            }
        }
    }
}
