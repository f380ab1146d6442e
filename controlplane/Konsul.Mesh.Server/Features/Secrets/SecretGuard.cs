using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Server.Features.Vault;
using Konsul.Mesh.Server.Replication;

namespace Konsul.Mesh.Server.Features.Secrets;

/// <summary>The checks that come before every use of a secret.</summary>
/// <param name="gate">A starting server may yet learn that the cluster has ACLs.</param>
/// <param name="isAvailable">ACLs are on, or the server runs in development mode.</param>
internal sealed class SecretGuard(StateGate gate, Func<bool> isAvailable)
{
    private const int MaxPathLength = 512;

    /// <summary>A Vault route that is audited, and refused while secrets are unavailable.</summary>
    public ApiRoute Route(string pattern)
    {
        var route = VaultApi.Route(pattern);
        return route with
        {
            Sensitive = true,
            Around = handler => route.Around!(async context =>
            {
                if (!isAvailable())
                    await gate.WaitUntilLoadedAsync(context.Aborted);
                RequireAvailable();
                await handler(context);
            }),
        };
    }

    public void RequireAvailable()
    {
        if (!isAvailable())
            throw new ApiException(403, "Secrets require ACLs: start the servers with --acl-enabled");
    }

    /// <summary>Validates the path and checks the token. Returns the path.</summary>
    public static string Require(ApiContext context, AclAccess access, string path)
    {
        if (path.Length > MaxPathLength || path.Any(char.IsControl) || path.Split('/').Any(segment => segment is "" or "." or ".."))
        {
            throw ApiException.BadRequest(
                $"Invalid secret path: it must have 1 to {MaxPathLength} printable characters, and no empty, \".\" or \"..\" segment");
        }

        context.Access.Require(AclResource.Secret, access, path);
        return path;
    }

    /// <summary>For lists, which are filtered: refuses a token that may read nothing of this kind.</summary>
    public static void RequireAny(ApiContext context, AclResource resource)
    {
        if (!context.Caller.Authorizer.AllowsAny(resource, AclAccess.Read))
            context.Access.Require(resource, AclAccess.Read, context.Parameter);
    }
}
