namespace Konsul.Mesh.EndToEnd.Tests.Traffic;

/// <summary>The test classes that share one <see cref="TrafficMesh"/>.</summary>
[CollectionDefinition(nameof(SharedTrafficMesh))]
public sealed class SharedTrafficMesh : ICollectionFixture<TrafficMesh>;
