using Konsul.Mesh.Contracts.Traffic;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>A period in which traffic may have gone unobserved.</summary>
/// <param name="Kind">A <see cref="GapKind"/>.</param>
/// <param name="Subject">The qualified service or the server concerned; empty for the whole mesh.</param>
/// <param name="Message">A sentence that names the subject and the cause.</param>
internal sealed record TrafficGap(string Kind, string Subject, DateTimeOffset From, DateTimeOffset To, string Message)
{
    public ObservationGap ToObservationGap() => new() { Kind = Kind, Subject = Subject, From = From, To = To, Message = Message };
}
