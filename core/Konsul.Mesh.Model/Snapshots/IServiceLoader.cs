using System.Net;

namespace Konsul.Mesh.Model.Snapshots;

/// <summary>Adds services to a transparent proxy's snapshot on their first use. Thread-safe.</summary>
public interface IServiceLoader
{
    /// <summary>Completes once the applied snapshot has every service that claims the address. Usually does so synchronously.</summary>
    /// <returns>False if one of them cannot be loaded, in which case the address must not pass through.</returns>
    ValueTask<bool> LoadAsync(IPAddress address);

    /// <summary>The same for a normalized host.</summary>
    ValueTask<bool> LoadAsync(string host);
}
