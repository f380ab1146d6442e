namespace Konsul.Mesh.Client;

/// <summary>The session behind <see cref="KonsulClient.RunAsLeaderAsync"/>.</summary>
public sealed class LeaderElectionOptions
{
    /// <summary>
    /// How long a leader carries on without a successful renewal, from 10 seconds to 24 hours. Defaults to 15 seconds.
    /// The servers keep the session for twice as long, which leaves the leader as much time again to stop.
    /// </summary>
    public TimeSpan SessionTtl { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>
    /// How long nobody can lead after a leader's session has expired or been destroyed, up to 60 seconds. Defaults to 15 seconds.
    /// It does not apply when a leader stops in an orderly way.
    /// </summary>
    public TimeSpan LockDelay { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>Stored in the key while this candidate leads, so that others can see who does. Defaults to the machine name.</summary>
    public string Value { get; init; } = Environment.MachineName;
}
