namespace Konsul.Mesh.Proxy.Core.Configuration;

/// <summary>Checks a password against a hash of an htpasswd file. It may block for a second or two.</summary>
public delegate bool PasswordVerifier(byte[] password, string hash);
