namespace Konsul.Mesh.Proxy.Core.ExternalAuthorization;

/// <summary>Limits the checks in progress for each authorizer, so that one that hangs fails only its own requests. Thread-safe.</summary>
internal sealed class CheckSlots
{
    /// <summary>Envoy's default for a cluster's max_requests.</summary>
    public const int PerAuthorizer = 1024;

    private readonly Dictionary<string, int> _running = [];
    private readonly Lock _lock = new();

    public bool TryEnter(string authorizer)
    {
        lock (_lock)
        {
            var running = _running.GetValueOrDefault(authorizer);
            if (running == PerAuthorizer)
                return false;

            _running[authorizer] = running + 1;
            return true;
        }
    }

    public void Leave(string authorizer)
    {
        lock (_lock)
        {
            if (--_running[authorizer] == 0)
                _running.Remove(authorizer);
        }
    }
}
