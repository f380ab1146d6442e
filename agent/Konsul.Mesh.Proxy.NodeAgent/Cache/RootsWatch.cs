using System.Security.Cryptography;
using System.Text.Json;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Proxy.Control;

namespace Konsul.Mesh.Proxy.NodeAgent.Cache;

/// <summary>Follows the CA's roots, so that the agent still trusts the servers after a rotation.</summary>
internal static class RootsWatch
{
    public static async Task RunAsync(WatchCache cache, ServerTrust trust, CancellationToken cancellation)
    {
        var entry = cache.Open("/v1/connect/ca/roots", null, pin: true);
        while (true)
        {
            var changed = entry.Changed.Next;
            if (entry is { IsLive: true, Response: { Status: 200 } response }
                && Read(response.Body.ToArray()) is { Roots.Length: > 0 } bundle)
                trust.Pin(bundle);
            await changed.WaitAsync(cancellation);
        }
    }

    private static TrustBundle? Read(byte[] body)
    {
        using var json = JsonDocument.Parse(body);
        if (!TrustDomain.TryParse(json.RootElement.GetProperty("TrustDomain").GetString(), out var domain))
            return null;
        var roots = json.RootElement.GetProperty("Roots").EnumerateArray().Select(root => root.GetProperty("RootCert").GetString()!);
        return new TrustBundle(
            domain, [.. roots.Select(pem => (ReadOnlyMemory<byte>)Convert.FromBase64String(pem[PemEncoding.Find(pem).Base64Data]))]);
    }
}
