namespace Konsul.Mesh.Model.Chains;

/// <summary>The entries do not compile to a valid chain. The message is for the user.</summary>
public sealed class ChainException(string message) : Exception(message)
{
    /// <summary>Whether the chain leads to services of different protocols.</summary>
    public bool IsProtocolMismatch { get; init; }
}
