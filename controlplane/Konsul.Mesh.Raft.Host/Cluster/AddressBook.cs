using Konsul.Mesh.Net;
using Konsul.Mesh.Raft.Host.Peers;

namespace Konsul.Mesh.Raft.Host.Cluster;

/// <summary>Persists the peers' last known addresses across restarts. Losing the file costs one discovery round.</summary>
internal sealed class AddressBook
{
    private readonly Lock _lock = new();
    private readonly string _path;
    private readonly Dictionary<ulong, PeerAddress> _addresses = [];
    private readonly HashSet<ulong> _selfReported = [];

    public AddressBook(string path)
    {
        _path = path;
        foreach (var line in File.Exists(path) ? File.ReadAllLines(path) : [])
        {
            if (line.Split(' ') is [var id, var text] && ServerId.TryParse(id, out var node)
                && PeerAddress.TryParse(text, out var address))
            {
                _addresses[node] = address;
            }
        }
    }

    public IReadOnlyDictionary<ulong, PeerAddress> All
    {
        get
        {
            lock (_lock)
            {
                return new Dictionary<ulong, PeerAddress>(_addresses);
            }
        }
    }

    /// <returns>Whether the address changed.</returns>
    public bool Update(ulong node, PeerAddress address)
    {
        lock (_lock)
        {
            _selfReported.Add(node);
            return Set(node, address);
        }
    }

    /// <summary>Records an address from the replicated state. That can lag, so an address reported by the server itself wins.</summary>
    public bool Suggest(ulong node, PeerAddress address)
    {
        lock (_lock)
        {
            return !_selfReported.Contains(node) && Set(node, address);
        }
    }

    public bool Remove(ulong node)
    {
        lock (_lock)
        {
            _selfReported.Remove(node);
            if (!_addresses.Remove(node))
            {
                return false;
            }

            Save();
            return true;
        }
    }

    private bool Set(ulong node, PeerAddress address)
    {
        if (_addresses.TryGetValue(node, out var known) && known == address)
        {
            return false;
        }

        _addresses[node] = address;
        Save();
        return true;
    }

    private void Save()
    {
        var temporary = _path + ".new";
        PrivateFiles.WriteLines(temporary, _addresses.OrderBy(a => a.Key).Select(a => $"{ServerId.Format(a.Key)} {a.Value}"));
        File.Move(temporary, _path, overwrite: true);
    }
}
