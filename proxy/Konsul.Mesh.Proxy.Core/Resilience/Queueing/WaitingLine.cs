namespace Konsul.Mesh.Proxy.Core.Resilience.Queueing;

/// <summary>
/// A node in the tree of waiting calls. The root's members are the calling services, and theirs are the outside clients, which have the
/// calls. A line exists while it has waiting calls or slots. Not thread-safe.
/// </summary>
/// <remarks>
/// The next turn goes to the member with the best rank, among those to the one with the fewest slots, and among those to each in rotation.
/// Counting slots and not turns keeps a caller with slow calls from taking more of the app than one with quick calls.
/// <para>
/// A line is first in, first out until it loses a call, which shows that its calls wait longer than they can. From then on, until it is
/// empty, the newest goes first. Otherwise the app would get only calls whose clients are about to leave.
/// </para>
/// </remarks>
internal sealed class WaitingLine(WaitingLine? parent = null, object? key = null)
{
    private Dictionary<object, WaitingLine>? _members;
    private int _slots;
    private bool _isLosingCalls;

    /// <summary>Lower is better.</summary>
    public int Rank { get; set; }

    /// <summary>The waiting calls, including those of its members.</summary>
    public int Length { get; private set; }

    /// <summary>The members that have waiting calls.</summary>
    private LinkedList<WaitingLine> Rotation => field ??= [];

    /// <summary>Oldest first.</summary>
    private LinkedList<AppCall> Calls => field ??= [];

    private LinkedListNode<WaitingLine> Turn => field ??= new(this);

    private (int Rank, int Slots) Standing => (Rank, _slots);

    public WaitingLine Member(object name)
    {
        _members ??= [];
        if (!_members.TryGetValue(name, out var member))
        {
            _members[name] = member = new WaitingLine(this, name);
        }

        return member;
    }

    public void Add(AppCall call)
    {
        call.Line = this;
        Calls.AddLast(call.Place);
        Lengthen();
    }

    /// <param name="isLost">Whether it leaves without reaching the app.</param>
    public void Remove(AppCall call, bool isLost)
    {
        Calls.Remove(call.Place);
        Shorten(isLost);
    }

    /// <param name="change">1 for a slot that one of its calls takes, and -1 when that is free again.</param>
    public void Charge(int change)
    {
        _slots += change;
        parent?.Charge(change);
        ForgetIfUnused();
    }

    /// <summary>Finds the call that has the next turn, and leaves it in its line. Some call must be waiting.</summary>
    public AppCall Next()
    {
        if (_members is null)
        {
            return (_isLosingCalls ? Calls.Last : Calls.First)!.Value;
        }

        var best = Rotation.First!;
        for (var other = best.Next; other is not null && best.Value.Standing != (0, 0); other = other.Next)
        {
            best = other.Value.Standing.CompareTo(best.Value.Standing) < 0 ? other : best;
        }

        Rotation.Remove(best);
        Rotation.AddLast(best);
        return best.Value.Next();
    }

    /// <summary>Lists the waiting calls, each line's oldest first.</summary>
    /// <param name="sparesUnderserved">Whether a line is never long if it waits because its equals have clearly more slots.</param>
    /// <param name="isLong">Whether this line, and each above it, is at least half as long as the longest one beside it.</param>
    public void ListTo(List<(AppCall Call, bool IsInLongLine)> calls, bool sparesUnderserved, bool isLong = true)
    {
        if (_members is null)
        {
            calls.AddRange(Calls.Select(call => (call, isLong)));
            return;
        }

        var longest = Rotation.Max(member => (int?)member.Length);
        var greediest = Rotation.MaxBy(member => member._slots);
        foreach (var member in Rotation)
        {
            var isSpared = sparesUnderserved && member.Rank <= greediest!.Rank && member._slots + 1 < greediest._slots;
            member.ListTo(calls, sparesUnderserved, isLong && !isSpared && 2 * member.Length >= longest);
        }
    }

    private void Lengthen()
    {
        if (++Length == 1 && parent is not null)
        {
            if (parent._isLosingCalls)
            {
                parent.Rotation.AddFirst(Turn);
            }
            else
            {
                parent.Rotation.AddLast(Turn);
            }
        }

        parent?.Lengthen();
    }

    private void Shorten(bool isLost)
    {
        Length--;
        _isLosingCalls = Length > 0 && (_isLosingCalls || isLost);
        if (Length == 0)
        {
            parent?.Rotation.Remove(Turn);
        }

        parent?.Shorten(isLost);
        ForgetIfUnused();
    }

    private void ForgetIfUnused()
    {
        if (Length == 0 && _slots == 0)
        {
            parent?._members!.Remove(key!);
        }
    }
}
