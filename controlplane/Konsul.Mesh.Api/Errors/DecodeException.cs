namespace Konsul.Mesh.Api.Errors;

/// <summary>An invalid request body. The message names the field and follows "Request decode failed: ".</summary>
public sealed class DecodeException(string message) : Exception(message);
