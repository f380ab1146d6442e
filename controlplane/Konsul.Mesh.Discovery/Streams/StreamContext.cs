using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Discovery.Directories;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Discovery.Revisions;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.State;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Discovery.Streams;

/// <summary>Dependencies shared by all of a server's streams.</summary>
internal sealed record StreamContext(
    StateStore Store, DiscoveryOptions Options, ResourceCache Cache, IRemoteServices Remote, DiscoveryMeter Meter,
    TimeProvider Time, ILogger Log)
{
    /// <summary>Cancelled when the server has made another context. It has no timer, so it needs no disposal.</summary>
    public CancellationTokenSource Replaced { get; } = new();

    public ServiceChanges Services { get; } = new();

    public EntryCache Entries { get; } = new(Store, Cache, Remote, Time);

    public RevisionIndexCache Revisions { get; } = new(Store);

    public PushQueue Pushes { get; } = new(Math.Max(2, Environment.ProcessorCount));
}
