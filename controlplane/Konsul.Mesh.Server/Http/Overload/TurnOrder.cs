namespace Konsul.Mesh.Server.Http.Overload;

/// <summary>Where a <see cref="TurnQueue"/> puts a new client among the clients, and a new waiter among those of its client.</summary>
internal enum TurnOrder
{
    OldestFirst,

    /// <summary>For clients that soon give up. Under overload the oldest is about to time out, and its turn would be wasted.</summary>
    NewestFirst,
}
