namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.Kestrel;

/// <summary>Tests that keep the machine so busy that others beside them would run out of time.</summary>
[CollectionDefinition(nameof(Floods), DisableParallelization = true)]
public sealed class Floods;
