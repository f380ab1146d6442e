using Grpc.Core;
using Konsul.Mesh.ApiClient;

namespace Konsul.Mesh.Proxy.Control;

/// <summary>The token in use, or the lack of one, from when it is set until it is replaced.</summary>
internal sealed class AclCredential(string? secret)
{
    public const string Header = ApiCall.TokenHeader;

    private readonly TaskCompletionSource _rejected = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _replaced = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public string? Secret => secret;

    public Metadata Headers => secret is null ? [] : new Metadata { { Header.ToLowerInvariant(), secret } };

    /// <summary>Completes when a server denies one of the proxy's own calls.</summary>
    public Task Rejected => _rejected.Task;

    public Task Replaced => _replaced.Task;

    public void Reject() => _rejected.TrySetResult();

    public void Retire() => _replaced.TrySetResult();
}
