namespace Konsul.Mesh.Server.Features.Login;

/// <summary>Who wants to log in has not proven who they are. The message may be shown to them.</summary>
internal sealed class LoginRefusedException(string message, Exception? inner = null) : Exception(message, inner);
