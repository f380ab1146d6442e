using System.Security.Cryptography;
using System.Text;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Api.Features.NodeAgents;

public sealed record CheckDigest(CheckStatus Status, string OutputHash)
{
    public static CheckDigest Of(HealthCheck check) => new(check.Status, Hash(Encoding.UTF8.GetBytes(check.Output)));

    public static string Hash(ReadOnlySpan<byte> bytes) => Convert.ToHexStringLower(SHA256.HashData(bytes).AsSpan(0, 8));
}
