using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Identity;

/// <summary>Something read from files that may change.</summary>
internal interface IFileSecret
{
    void Refresh(ILogger log);
}
