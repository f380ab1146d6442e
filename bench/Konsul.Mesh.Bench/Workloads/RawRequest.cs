using System.Text;
using Konsul.Mesh.Bench.Pairs;

namespace Konsul.Mesh.Bench.Workloads;

/// <summary>An HTTP/1.1 request as it is sent.</summary>
/// <param name="EncodedBody">The body with its transfer coding.</param>
internal sealed record RawRequest(string Method, string Target, string[] Headers, byte[] Body, byte[] EncodedBody)
{
    public string Version { get; init; } = "HTTP/1.1";

    public bool ExpectsError => Target == Pairs.Body.Error.Path || Target is IncidentRules.DeniedPath or IncidentRules.LimitedPath;

    public byte[] ToBytes() =>
        [.. Encoding.UTF8.GetBytes($"{Method} {Target} {Version}\r\n{string.Join("\r\n", Headers)}\r\n\r\n"), .. EncodedBody];
}
