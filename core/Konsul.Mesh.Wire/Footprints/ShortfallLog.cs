using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Wire.Footprints;

/// <summary>The resources that a stream has offered and that did not fit. It stays small however many they are. Not thread-safe.</summary>
internal sealed class ShortfallLog
{
    private const int MaxNamed = 256;

    private readonly Dictionary<(ResourceType Type, string Name), Shortfall> _named = [];

    /// <summary>The sum of the others. It cannot tell when one of them fits after all, so it lasts until the stream ends.</summary>
    private Shortfall? _rest;

    public bool IsEmpty => _named.Count == 0 && _rest is null;

    public IEnumerable<Shortfall> All => _rest is null ? _named.Values : _named.Values.Append(_rest);

    /// <param name="name">Of the resource that was offered. The shortfall may name another, such as the cluster of some endpoints.</param>
    public void Add(ResourceType type, string name, Shortfall shortfall)
    {
        if (_named.Count < MaxNamed)
        {
            _named[(type, name)] = shortfall;
            return;
        }

        _rest = _rest is null ? shortfall : _rest with
        {
            Wanted = _rest.Wanted + shortfall.Wanted,
            Replaced = _rest.Replaced + shortfall.Replaced,
            Count = _rest.Count + 1,
        };
    }

    public void Remove(ResourceType type, string name) => _named.Remove((type, name));

    public void Clear()
    {
        _named.Clear();
        _rest = null;
    }
}
