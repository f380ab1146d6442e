namespace Konsul.Mesh.Server.Features.Database;

/// <summary>What shows that a connection's password goes to the real database.</summary>
internal enum DatabaseTrust
{
    /// <summary>The database is on the server's own machine.</summary>
    Local,

    /// <summary>Its certificate is verified.</summary>
    Verified,

    /// <summary>Nothing, because the connection names a TLS mode that does not verify.</summary>
    Waived,

    /// <summary>The database's certificate is not verified, which was the default of connections stored up to 0.5.0.</summary>
    Unverified,
}
