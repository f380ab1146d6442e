namespace Konsul.Mesh.State.Commands;

/// <summary>Why an operation could not be done.</summary>
/// <param name="Operation">The operation's zero-based position.</param>
/// <param name="What">The error message. Clients match Consul's wording.</param>
public sealed record TxnError(int Operation, string What);
