using Konsul.Mesh.Model.ConfigFiles;

namespace Konsul.Mesh.Server.Features.Issuers;

/// <summary>Reads the certificates, keys and tokens that an issuer's settings name. Errors are <see cref="IssuerException"/>s.</summary>
internal static class LocalFiles
{
    private const int MaxBytes = 1024 * 1024;
    private static readonly string[] CertificateExtensions = [".crt", ".pem", ".cer"];

    public static string ReadText(string path) => Guard(path, () =>
    {
        using var stream = File.OpenRead(path);
        return ConfigText.Read(stream, MaxBytes) ?? throw new IssuerException($"{path} is larger than {MaxBytes} bytes");
    });

    /// <summary>A file, or all certificate files of a directory, such as a mounted Kubernetes Secret.</summary>
    public static string ReadCertificates(string path) => Guard(path, () =>
    {
        if (!Directory.Exists(path))
            return ReadText(path);
        var files = Directory.EnumerateFiles(path)
            .Where(file => CertificateExtensions.Contains(Path.GetExtension(file), StringComparer.OrdinalIgnoreCase))
            .Order(StringComparer.Ordinal)
            .ToList();
        return files.Count > 0
            ? string.Join('\n', files.Select(ReadText))
            : throw new IssuerException($"{path} has no file that ends in {string.Join(", ", CertificateExtensions)}");
    });

    private static string Guard(string path, Func<string> read)
    {
        try
        {
            return read();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException or ConfigFileException)
        {
            throw new IssuerException($"cannot read {path}: {e.Message.TrimEnd('.')}");
        }
    }
}
