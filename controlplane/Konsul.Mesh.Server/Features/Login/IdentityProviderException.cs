namespace Konsul.Mesh.Server.Features.Login;

/// <summary>An LDAP server or JWT issuer gave no verdict, so the login may be retried. Only the inner exception names addresses.</summary>
internal sealed class IdentityProviderException(string message, Exception? inner = null) : Exception(message, inner)
{
    /// <summary>The message with its cause, for operators.</summary>
    public string Detail => InnerException is null ? Message : $"{Message}: {GetBaseException().Message}";
}
