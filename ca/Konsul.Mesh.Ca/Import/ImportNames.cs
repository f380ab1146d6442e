namespace Konsul.Mesh.Ca.Import;

/// <summary>What the errors of an import call its inputs, so that they name what the operator has to correct.</summary>
public sealed record ImportNames(string Certificate, string Key, string Password)
{
    /// <summary>The fields of the HTTP API.</summary>
    public static ImportNames Api { get; } = new(Certificate: "RootCert", Key: "PrivateKey", Password: "PrivateKeyPassword");
}
