using System.Net;
using Konsul.Mesh.Api.Errors;

namespace Konsul.Mesh.Server.Features.Login.Oidc;

/// <summary>
/// Limits the requests that each client address has in progress. Anyone can have a server call a provider, and must not be able to hold
/// many connections to it, or to keep others from logging in.
/// </summary>
internal sealed class ClientTurns
{
    /// <summary>All users of a load balancer share one address, and a step of a login takes well under a second.</summary>
    public const int PerAddress = 32;

    private readonly Dictionary<IPAddress, int> _inProgress = [];

    /// <exception cref="ApiException">429: the address is at its limit.</exception>
    public async Task RunAsync(IPAddress? client, Func<Task> work)
    {
        var address = client ?? IPAddress.None;
        lock (_inProgress)
        {
            var count = _inProgress.GetValueOrDefault(address);
            if (count == PerAddress)
                throw new ApiException(429, $"This client address already has {PerAddress} login requests in progress; try again");
            _inProgress[address] = count + 1;
        }

        try
        {
            await work();
        }
        finally
        {
            lock (_inProgress)
            {
                if (--_inProgress[address] == 0)
                    _inProgress.Remove(address);
            }
        }
    }
}
