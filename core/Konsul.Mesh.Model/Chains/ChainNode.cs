namespace Konsul.Mesh.Model.Chains;

/// <summary>A step of a chain: <see cref="RouterNode"/>, <see cref="SplitterNode"/> or <see cref="ResolverNode"/>.</summary>
/// <param name="Name">The service's name, or the target's for a resolver.</param>
public closed record ChainNode(string Name)
{
    /// <summary>router, splitter or resolver.</summary>
    public abstract string Type { get; }

    /// <summary>The node's key in its chain.</summary>
    public string Key => $"{Type}:{Name}";
}
