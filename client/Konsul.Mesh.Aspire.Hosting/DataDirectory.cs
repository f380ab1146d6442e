namespace Konsul.Mesh.Aspire.Hosting;

/// <summary>
/// The server's data, for as long as the app host runs. A server that is restarted from the dashboard must keep its CA, or the running
/// members would no longer trust it.
/// </summary>
internal sealed class DataDirectory : IDisposable
{
    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("konsul-aspire-");

    /// <summary>A subfolder, because the server keeps its key-encryption key beside it.</summary>
    public string Path => System.IO.Path.Combine(_root.FullName, "data");

    public void Dispose()
    {
        try
        {
            _root.Delete(recursive: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // On Windows a server that is still stopping holds its files. That must not fail the app host's exit.
        }
    }
}
