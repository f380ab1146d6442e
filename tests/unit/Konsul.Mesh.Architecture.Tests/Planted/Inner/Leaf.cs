namespace Konsul.Mesh.Architecture.Tests.Planted.Inner;

/// <summary>The other half: a reference only inside a lambda.</summary>
internal sealed class Leaf
{
    public Func<object> Create { get; } = () => new Root([]);
}
