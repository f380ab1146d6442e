namespace Konsul.Mesh.Architecture.Tests.Planted;

/// <summary>Half of a deliberate folder cycle: a reference in a generic argument.</summary>
internal sealed record Root(List<Inner.Leaf> Leaves);
