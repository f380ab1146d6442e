using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Net;
using Konsul.Mesh.Server.Features.Acl;
using Konsul.Mesh.State.Acl;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Server.Features.Login.Oidc;

/// <summary><c>/v1/acl/oidc/*</c>, and the list of methods for a login page. Their callers have no token yet.</summary>
internal sealed class OidcEndpoints(AclApi api, LoginService logins, OidcFlows flows, LoginStates states) : IEndpoints
{
    /// <summary>The metadata travels in the state, and providers limit the length of a URL.</summary>
    private const int MaxMetaBytes = 256;

    /// <summary>All users of a load balancer share one address, and a step of a login takes well under a second.</summary>
    public const int MaxPerClient = 32;

    private const int MaxBody = 16 * 1024;

    /// <summary>Anyone can have a server call a provider, and must not hold many connections to it or delay other logins.</summary>
    private readonly ClientCounter _inProgress = new(MaxPerClient);

    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute("/v1/internal/ui/oidc-auth-methods").Get(RouteRule.Anonymous, ListAsync),
        Step("/v1/acl/oidc/auth-url", OidcRequest.AuthUrl, AuthUrlAsync),
        Step("/v1/acl/oidc/callback", OidcRequest.Callback, CallbackAsync),
        Step("/v1/acl/oidc/device-auth", OidcRequest.DeviceAuth, DeviceAuthAsync),
        Step("/v1/acl/oidc/device-token", OidcRequest.DeviceToken, DeviceTokenAsync),
    ];

    private static void Require(string value, string field)
    {
        if (value.Length == 0)
            throw ApiException.BadRequest($"Missing {field}");
    }

    private static JsonObject MetadataOf(LoginState state, Person person)
    {
        var fromClient = (state.Meta ?? []).Select(entry => KeyValuePair.Create(entry.Key, (JsonNode?)entry.Value));
        return new JsonObject(fromClient) { [LoginDescription.UsernameKey] = person.Username, ["subject"] = person.Subject };
    }

    private ApiRoute Step<TBody>(string path, JsonTypeInfo<TBody> shape, Func<LoginStep, Task> handle)
        where TBody : OidcRequest =>
        new ApiRoute(path) { MaxBody = MaxBody }.Post(RouteRule.Anonymous, async context =>
        {
            api.RequireEnabled();
            var request = await context.DecodeAsync(shape);
            context.AuditResource($"auth_method:{JsonValues.Shown(request.AuthMethod)}");
            if (request.Meta.Sum(entry => Encoding.UTF8.GetByteCount(entry.Key + entry.Value)) > MaxMetaBytes)
                throw ApiException.BadRequest($"Meta must not be longer than {MaxMetaBytes} bytes");

            // This waits for a leader before the provider's code is used up, so the client can repeat a request that finds none.
            var acl = await api.ReadConsistentAsync(context);
            var method = LoginService.MethodNamed(request.AuthMethod, acl);
            if (method.Type != AuthMethodTypes.Oidc)
                throw ApiException.BadRequest($"The auth method \"{method.Id}\" is not of type oidc");
            var client = ClientNetwork.Of(context.Http.Connection.RemoteIpAddress ?? IPAddress.None);
            if (!_inProgress.TryEnter(client))
                throw new ApiException(429, $"This client address already has {MaxPerClient} login requests in progress; try again");
            try
            {
                await handle(new LoginStep(context, request, method, acl));
            }
            finally
            {
                _inProgress.Exit(client);
            }
        });

    private async Task ListAsync(ApiContext context)
    {
        api.RequireEnabled();
        var acl = await api.ReadConsistentAsync(context);
        var methods = acl.AuthMethods.Where(method => method.Type == AuthMethodTypes.Oidc).ToList();
        await context.JsonAsync(writer => writer.WriteList(methods, static (item, method) =>
        {
            item.WriteStartObject();
            item.WriteString("Name", method.Id);
            item.WriteString("DisplayName", method.DisplayName);
            item.WriteEndObject();
        }));
    }

    private async Task AuthUrlAsync(LoginStep step)
    {
        var (context, request, method, _) = step;
        Require(request.RedirectUri, "RedirectURI");
        var address = await logins.AttemptAsync(method, () => flows.StartCodeFlowAsync(method, request, context.Aborted));
        await context.JsonAsync(writer => new JsonObject { ["AuthURL"] = address }.WriteTo(writer));
    }

    private Task CallbackAsync(LoginStep step)
    {
        Require(step.Request.Code, "Code");
        return FinishAsync(step, flows.FinishCodeFlowAsync);
    }

    private async Task DeviceAuthAsync(LoginStep step)
    {
        var (context, request, method, _) = step;
        var started = await logins.AttemptAsync(method, () => flows.StartDeviceFlowAsync(method, request, context.Aborted));
        await context.JsonAsync(writer =>
        {
            writer.WriteStartObject();
            writer.WriteString("State", started.State);
            writer.WriteString("UserCode", started.UserCode);
            writer.WriteString("VerificationURI", started.VerificationUri.AbsoluteUri);
            writer.WriteNonEmpty("VerificationURIComplete", started.CompleteUri?.AbsoluteUri ?? "");
            writer.WriteNumber("IntervalSeconds", started.Interval.TotalSeconds);
            writer.WriteNumber("ExpiresInSeconds", started.Lifetime.TotalSeconds);
            writer.WriteEndObject();
        });
    }

    private Task DeviceTokenAsync(LoginStep step) => FinishAsync(step, flows.PollDeviceFlowAsync);

    private async Task FinishAsync(LoginStep step, Func<AclAuthMethod, OidcRequest, CancellationToken, Task<FlowResult>> ask)
    {
        var (context, request, method, _) = step;
        Require(request.State, "State");
        var result = await logins.AttemptAsync(method, () => ask(method, request, context.Aborted));
        var responding = result switch
        {
            FlowResult.Pending pending => RespondPendingAsync(context, pending),
            FlowResult.Verified verified => RespondWithTokenAsync(step, verified),
        };
        await responding;
    }

    private static async Task RespondPendingAsync(ApiContext context, FlowResult.Pending pending)
    {
        var status = new JsonObject { ["Status"] = pending.Status };
        await context.JsonAsync(writer => status.WriteTo(writer), StatusCodes.Status202Accepted);
    }

    private async Task RespondWithTokenAsync(LoginStep step, FlowResult.Verified verified)
    {
        var (token, acl) = await logins.AttemptAsync(step.Method, () => IssueAsync(step, verified.State, verified.Person));
        await step.Context.JsonAsync(writer => AclResponse.WriteToken(writer, token, acl, secret: true));
    }

    private async Task<(AclToken Token, AclView Acl)> IssueAsync(LoginStep step, LoginState state, Person person)
    {
        step.Context.AuditResource($"user:{person.Username}");
        step.Context.AuditResource($"subject:{JsonValues.Shown(person.Subject)}");
        var token = logins.TokenFor(person.Identity, step.Method, step.Acl, MetadataOf(state, person), person.Unread);
        var acl = await states.FinishAsync(state, token, step.Context.Aborted);
        step.Context.AuditResource($"token:{token.Id}");
        return (acl.Token(token.Id) ?? token, acl);
    }

    private sealed record LoginStep(ApiContext Context, OidcRequest Request, AclAuthMethod Method, AclView Acl);
}
