using System.Diagnostics.CodeAnalysis;

namespace Konsul.Mesh.Net;

/// <summary>A queue with one line per client. The clients take turns, so a long line delays only its own items. Not thread-safe.</summary>
/// <param name="isNewestFirst">Whether a new client goes before the other clients, and a new item before those of its client.</param>
public sealed class RoundRobinQueue<TClient, TItem>(bool isNewestFirst = false)
    where TClient : notnull
{
    private readonly Dictionary<TClient, LinkedListNode<Line>> _lines = [];

    /// <summary>The lines that have items. The first has the next turn.</summary>
    private readonly LinkedList<Line> _rotation = [];

    public int Count { get; private set; }

    public int ClientCount => _rotation.Count;

    /// <summary>The clients that have items, in the order of their turns.</summary>
    public IEnumerable<TClient> Clients => _rotation.Select(line => line.Client);

    public IEnumerable<TItem> Items => _rotation.SelectMany(line => line.Items);

    /// <summary>The client with the most items; the default value if the queue is empty.</summary>
    public TClient? BusiestClient => _rotation.MaxBy(line => line.Items.Count) is { } longest ? longest.Client : default;

    public int CountOf(TClient client) => ItemsOf(client)?.Count ?? 0;

    /// <returns>The default value if the client has no items.</returns>
    public TItem? FirstOf(TClient client) => ItemsOf(client)?.First is { } first ? first.Value : default;

    /// <inheritdoc cref="FirstOf"/>
    public TItem? LastOf(TClient client) => ItemsOf(client)?.Last is { } last ? last.Value : default;

    /// <returns>The item's place, for <see cref="Remove"/>.</returns>
    public LinkedListNode<TItem> Add(TClient client, TItem item)
    {
        if (!_lines.TryGetValue(client, out var line))
        {
            line = Insert(_rotation, new Line(client));
            _lines.Add(client, line);
        }

        Count++;
        return Insert(line.Value.Items, item);
    }

    /// <returns>False if the item has already left the queue.</returns>
    public bool Remove(TClient client, LinkedListNode<TItem> place)
    {
        if (place.List is not { } items)
        {
            return false;
        }

        items.Remove(place);
        Count--;
        if (items.Count == 0)
        {
            _rotation.Remove(_lines[client]);
            _lines.Remove(client);
        }

        return true;
    }

    /// <summary>Moves the client that has the next turn to the end, and leaves its items in the queue.</summary>
    /// <exception cref="InvalidOperationException">The queue is empty.</exception>
    public TClient TakeTurn()
    {
        var line = _rotation.First ?? throw new InvalidOperationException("No client is waiting.");
        _rotation.Remove(line);
        _rotation.AddLast(line);
        return line.Value.Client;
    }

    /// <summary>Removes the first item of the client that has the next turn.</summary>
    public bool TryDequeue([MaybeNullWhen(false)] out TItem item)
    {
        if (Count == 0)
        {
            item = default;
            return false;
        }

        var client = TakeTurn();
        var first = ItemsOf(client)!.First!;
        item = first.Value;
        return Remove(client, first);
    }

    private LinkedList<TItem>? ItemsOf(TClient client) => _lines.GetValueOrDefault(client)?.Value.Items;

    private LinkedListNode<T> Insert<T>(LinkedList<T> list, T value) => isNewestFirst ? list.AddFirst(value) : list.AddLast(value);

    private sealed class Line(TClient client)
    {
        public TClient Client => client;

        public LinkedList<TItem> Items { get; } = [];
    }
}
