namespace Konsul.Mesh.Http.Messages;

/// <summary>A request went out on a connection that ended, and nothing acted on it: it may be sent again, whatever its method.</summary>
public sealed class UnprocessedException(string message, Exception? inner = null) : IOException(message, inner);
