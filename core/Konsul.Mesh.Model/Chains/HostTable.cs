namespace Konsul.Mesh.Model.Chains;

/// <summary>Matches a host: the exact name, else the longest "*.domain", else the longest "name.*", else "*".</summary>
public sealed class HostTable<T>(IReadOnlyDictionary<string, T> byHost)
    where T : class
{
    private const string Any = "*";

    /// <summary>The longest DNS name. Wildcard matching allocates a string per label.</summary>
    private const int MaxLength = 253;

    private readonly bool _hasPorts = byHost.Keys.Any(host => host.Contains(':'));

    /// <param name="host">Lower case, without port.</param>
    /// <param name="port">Prefers a pattern's "pattern:port" entry; 0 for none.</param>
    public T? Find(string host, int port = 0)
    {
        if (host.Length > MaxLength || host.Contains('*'))
        {
            return byHost.GetValueOrDefault(Any);
        }

        if (TryGet(host, port, out var found))
        {
            return found;
        }

        for (var dot = host.IndexOf('.'); dot >= 0; dot = host.IndexOf('.', dot + 1))
        {
            if (TryGet(string.Concat(Any, host.AsSpan(dot)), port, out found))
            {
                return found;
            }
        }

        for (var dot = host.LastIndexOf('.'); dot > 0; dot = host.LastIndexOf('.', dot - 1))
        {
            if (TryGet(string.Concat(host.AsSpan(0, dot + 1), Any), port, out found))
            {
                return found;
            }
        }

        return byHost.GetValueOrDefault(Any);
    }

    private bool TryGet(string pattern, int port, out T? found) =>
        (_hasPorts && byHost.TryGetValue($"{pattern}:{port}", out found)) || byHost.TryGetValue(pattern, out found);
}
