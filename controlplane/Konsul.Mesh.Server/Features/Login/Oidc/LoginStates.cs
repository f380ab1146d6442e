using System.Buffers.Text;
using System.Text.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Server.Features.Keys;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State.Acl;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.Server.Features.Login.Oidc;

/// <summary>Seals the states of logins for their clients, and lets each of them yield one token.</summary>
internal sealed class LoginStates(ReplicatedState replicated, IDataCipher cipher, TimeProvider time)
{
    /// <summary>A finished login is remembered this much longer than its state lasts, for servers whose clocks are behind.</summary>
    private static readonly TimeSpan ClockMargin = TimeSpan.FromMinutes(5);

    /// <summary>The accessor ID of its token, by the ID of each finished login.</summary>
    private static readonly RecordStore<string> Finished = new("oidc-logins/", OidcJson.Default.String);

    /// <returns>The <c>state</c> parameter.</returns>
    public async Task<string> SealAsync(LoginState state, AclAuthMethod method, TimeSpan lifetime, CancellationToken cancellation)
    {
        var expiring = state with { Expires = (time.GetUtcNow() + lifetime).ToUnixTimeSeconds() };
        var json = JsonSerializer.SerializeToUtf8Bytes(expiring, OidcJson.Default.LoginState);
        return Base64Url.EncodeToString(await cipher.EncryptAsync(json, ContextOf(method), cancellation));
    }

    /// <summary>Call after a read barrier.</summary>
    /// <exception cref="LoginRefusedException">The state is foreign, expired, used, or another client's.</exception>
    public LoginState Open(OidcRequest request, AclAuthMethod method)
    {
        var json = Base64Url.IsValid(request.State) ? cipher.TryDecrypt(Base64Url.DecodeFromChars(request.State), ContextOf(method)) : null;
        if (json is null)
            throw new LoginRefusedException("the state was not issued by this auth method in this datacenter. Start the login again");

        var state = JsonSerializer.Deserialize(json, OidcJson.Default.LoginState)!;
        if (!state.BelongsTo(request.ClientNonce))
            throw new LoginRefusedException("the client nonce is not the one that started this login");
        if (LifeLeft(state) <= TimeSpan.Zero)
            throw new LoginRefusedException("the state has expired, because the login took too long. Start the login again");
        return Finished.IndexOf(replicated.View, state.Id) == 0 ? state : throw AlreadyUsed();
    }

    /// <summary>Stores the token. The same write records that the state is used, so two servers cannot both accept it.</summary>
    /// <returns>The ACL state after the write.</returns>
    /// <exception cref="LoginRefusedException">Another request has used the state in the meantime.</exception>
    public async Task<AclView> FinishAsync(LoginState state, AclToken token, CancellationToken cancellation)
    {
        var record = Finished.Write(token.Id, state.Id, cas: 0) with { Ttl = LifeLeft(state) + ClockMargin };
        var batch = new Batch { Commands = [record, new SetAcl<AclToken> { Record = token, IsNew = true }] };
        return await replicated.CheckAndSetAsync(batch, cancellation) ? replicated.View.Acl : throw AlreadyUsed();
    }

    private static LoginRefusedException AlreadyUsed() => new("the state was already used. Start the login again");

    /// <summary>The index tells the method from an earlier one of the same name.</summary>
    private static string ContextOf(AclAuthMethod method) => $"auth-method/{method.Id}/{method.CreateIndex}/login-state";

    private TimeSpan LifeLeft(LoginState state) => DateTimeOffset.FromUnixTimeSeconds(state.Expires) - time.GetUtcNow();
}
