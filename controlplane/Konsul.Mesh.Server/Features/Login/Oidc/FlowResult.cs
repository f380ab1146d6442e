namespace Konsul.Mesh.Server.Features.Login.Oidc;

/// <summary>What a provider says about a login that has started.</summary>
internal closed record FlowResult
{
    public sealed record Verified(LoginState State, Person Person) : FlowResult;

    /// <summary>In the device flow, the person has not finished yet.</summary>
    /// <param name="Status"><c>authorization_pending</c>, or <c>slow_down</c> if the client must poll less often.</param>
    public sealed record Pending(string Status) : FlowResult;
}
