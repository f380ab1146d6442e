namespace Konsul.Mesh.State.Events;

/// <summary>See the factory members of <see cref="Topic"/>.</summary>
public static class TopicKind
{
    public const string Nodes = nameof(Nodes);
    public const string Node = nameof(Node);
    public const string Services = nameof(Services);
    public const string Service = nameof(Service);
    public const string Connect = nameof(Connect);
    public const string Checks = nameof(Checks);
    public const string Proxy = nameof(Proxy);
    public const string KvKey = nameof(KvKey);
    public const string KvPrefix = nameof(KvPrefix);
    public const string KvPurged = nameof(KvPurged);
    public const string Intentions = nameof(Intentions);
    public const string IntentionsFor = nameof(IntentionsFor);
    public const string ConfigEntries = nameof(ConfigEntries);
    public const string ConfigEntry = nameof(ConfigEntry);
    public const string Chain = nameof(Chain);
    public const string Remote = nameof(Remote);
}
