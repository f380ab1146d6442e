using Konsul.Mesh.Proxy.Core.Requests;

namespace Konsul.Mesh.Proxy.Core.AccessLogs;

/// <summary>What one line is made of.</summary>
/// <param name="Ended">The request.</param>
/// <param name="Start">When it came.</param>
internal sealed record AccessEntry(CompletedRequest Ended, DateTimeOffset Start)
{
    public IRequestView Request => Ended.Request;
}
