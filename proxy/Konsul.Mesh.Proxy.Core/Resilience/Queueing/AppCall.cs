using System.Net;

namespace Konsul.Mesh.Proxy.Core.Resilience.Queueing;

/// <summary>A request from its arrival until the app's response headers. Times are in seconds.</summary>
internal sealed class AppCall
{
    /// <summary>A hash of its caller, its method, its path without IDs, and the names in its query.</summary>
    public required int Route { get; init; }

    /// <summary>Whether it is of a kind that may wait for an event instead of working.</summary>
    public bool MayBeLongPoll { get; init; }

    /// <summary>Whether its client is still sending the body; null if that has arrived.</summary>
    public Func<bool>? IsUploading { get; init; }

    /// <summary>The qualified name of the calling service.</summary>
    public string Caller { get; init; } = "";

    /// <summary>The outside client on whose behalf the caller acts. Set it before the call waits, as the next three.</summary>
    public IPAddress Client { get; set; } = IPAddress.None;

    /// <summary>How long a response is of any use.</summary>
    public double Timeout { get; set; } = double.PositiveInfinity;

    /// <summary>For a client whose leaving may cancel nothing, because its body is unread; else null.</summary>
    public Func<bool>? HasClientLeft { get; set; }

    /// <summary>Is called once, under the limiter's lock, so it must not do the work itself.</summary>
    public Action<Admission>? OnDecided { get; set; }

    public CallStage Stage { get; set; }

    /// <summary>When it began to wait, and later when it went to the app.</summary>
    public double Since { get; set; }

    /// <summary>Its place among the waiting calls of its line, and later among those at the app.</summary>
    public LinkedListNode<AppCall> Place => field ??= new(this);

    /// <summary>The line in which it waits, or to which its slot is charged. Null if it did not wait.</summary>
    public WaitingLine? Line { get; set; }

    /// <summary>Set while it is at the app as one of the long polls of its route.</summary>
    public LongPollRoute? PollRoute { get; set; }

    /// <summary>The one that has seen it begin.</summary>
    public AutomaticLimit? Observer { get; set; }
}
