namespace Konsul.Mesh.Transport.Connections;

/// <summary>What an <see cref="IRequestTaker"/> says to the bytes that it is shown.</summary>
public enum Taking
{
    /// <summary>They are the HTTP engine's.</summary>
    Declined,

    /// <summary><see cref="StreamConnection.Answered"/> or <see cref="StreamConnection.GiveBack"/> follows, once, perhaps before the taker returns.</summary>
    Taken,

    /// <summary>It is shown them again with those that come next, unless <see cref="StreamConnection.TryStopGathering"/> is first.</summary>
    Incomplete,
}
