using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Api.Errors;
using MySqlConnector;

namespace Konsul.Mesh.Server.Features.Database;

/// <summary>Opens one connection to MySQL or MariaDB.</summary>
internal static class MySqlDialer
{
    public const int TimeoutSeconds = 10;

    /// <exception cref="ApiException">503: the database cannot be reached, is not trusted, or refuses the user.</exception>
    public static async Task<MySqlConnection> OpenAsync(DatabaseConnection database, MySqlTls tls, CancellationToken cancellation)
    {
        var dsn = MySqlDsn.Parse(database.Url);
        using var clientCertificate = tls.LoadClientCertificate();
        var connection = new MySqlConnection(ConnectionStringOf(database, dsn, tls));
        if (clientCertificate is not null)
        {
            connection.ProvideClientCertificatesCallback = certificates =>
            {
                certificates.Add(clientCertificate);
                return ValueTask.CompletedTask;
            };
        }

        // The library's own verification takes its roots only from a file, and no other name than the host's. Nor does it take a chain
        // policy, so the project file turns the download of issuers off for the whole process.
        string? certificateFault = null;
        if (tls.Mode == MySqlTls.Verify)
        {
            connection.RemoteCertificateValidationCallback = (_, certificate, chain, _) =>
            {
                certificateFault = certificate is X509Certificate2 leaf ? tls.FindFault(leaf, chain, dsn.Host) : "it has no certificate";
                return certificateFault is null;
            };
        }

        try
        {
            await connection.OpenAsync(cancellation);
            return connection;
        }
        catch (Exception e)
        {
            // A peer that speaks another protocol makes the library throw exceptions of many types.
            await connection.DisposeAsync();
            cancellation.ThrowIfCancellationRequested();
            throw new ApiException(503, $"Cannot connect to {database}: {certificateFault ?? e.Message}");
        }
    }

    private static string ConnectionStringOf(DatabaseConnection database, MySqlDsn dsn, MySqlTls tls) => new MySqlConnectionStringBuilder
    {
        Server = dsn.Host,
        Port = dsn.Port,
        Database = dsn.Database,
        UserID = database.Username,
        Password = database.Password,
        ApplicationName = "konsul-server",
        Pooling = false,
        ConnectionTimeout = TimeoutSeconds,
        DefaultCommandTimeout = TimeoutSeconds,
        SslMode = tls.Mode switch
        {
            MySqlTls.Off => MySqlSslMode.None,
            MySqlTls.Preferred => MySqlSslMode.Preferred,
            _ => MySqlSslMode.Required,
        },

        // Without this, the @ of 'user'@localhost would start a parameter.
        AllowUserVariables = true,

        // MySQL's default authentication needs the server's key where there is no TLS.
        AllowPublicKeyRetrieval = true,
    }.ConnectionString;
}
