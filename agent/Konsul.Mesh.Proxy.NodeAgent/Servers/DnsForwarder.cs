using Konsul.Mesh.Api.Features.NodeAgents;
using Konsul.Mesh.Dns.Answers;

namespace Konsul.Mesh.Proxy.NodeAgent.Servers;

/// <summary>Forwards DNS queries over the servers' TLS port. Without a server it uses the last response or the local services.</summary>
/// <param name="prefersLocal">For an edge site, which cannot reach the other instances either.</param>
internal sealed class DnsForwarder(ServerClient servers, int capacity, bool prefersLocal) : IDnsForwarder
{
    private const int HeaderLength = 12;
    private const int MaxKeptLength = 4096;

    /// <summary>A resolver waits 5 s by default.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(4);

    private static readonly (bool IsUdp, bool HasEdns)[] Transports = [(false, true), (false, false), (true, true), (true, false)];

    private readonly OrderedDictionary<string, byte[]> _last = [];

    public async Task<byte[]?> ForwardAsync(byte[] query, bool udp, Func<byte[]?> local)
    {
        // A name ends at the first zero byte; its type and class follow. Byte 11 counts the EDNS record.
        var question = query[HeaderLength..Math.Min(query.Length, Array.IndexOf(query, (byte)0, HeaderLength) + 5)];
        var folded = question.Select((b, i) => i < question.Length - 4 && b is >= (byte)'A' and <= (byte)'Z' ? (byte)(b | 0x20) : b);
        var asked = Convert.ToBase64String([.. folded]);
        var key = KeyOf(udp, hasEdns: query[11] > 0, asked);
        if (!servers.IsOnline && Fallback() is { } known)
            return known;
        if (servers.IsUnreachable)
            return null;

        var target = AgentProtocol.DnsPath + (udp ? "?udp" : "");
        var response = await servers.SendAsync(HttpMethod.Post, target, servers.OwnToken, query, Timeout, CancellationToken.None);
        if (response.Status != 200)
            return response.IsTransient ? Fallback() : null;
        var answer = response.Body.ToArray();
        lock (_last)
        {
            _last.Remove(key);
            if (answer.Length <= MaxKeptLength && answer.Length >= HeaderLength + question.Length)
                _last.Add(key, answer);
            if (_last.Count > capacity)
                _last.RemoveAt(0);
        }

        return answer;

        byte[]? Fallback() => prefersLocal ? local() ?? Stale() : Stale() ?? local();

        byte[]? Stale()
        {
            lock (_last)
            {
                // The response to another kind of client serves too, the fullest first. The DNS handler adapts it.
                string[] keys = [key, .. Transports.Select(transport => KeyOf(transport.IsUdp, transport.HasEdns, asked))];
                return keys.Select(other => _last.GetValueOrDefault(other)).FirstOrDefault(response => response is not null) is { } kept
                    ? [query[0], query[1], .. kept.AsSpan(2..HeaderLength), .. question, .. kept.AsSpan(HeaderLength + question.Length)]
                    : null;
            }
        }
    }

    private static string KeyOf(bool udp, bool hasEdns, string question) => $"{udp}{hasEdns}{question}";
}
