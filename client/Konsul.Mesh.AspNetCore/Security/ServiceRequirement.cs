using Konsul.Mesh.AspNetCore.Inbound;
using Konsul.Mesh.Model;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.SignalR;

namespace Konsul.Mesh.AspNetCore.Security;

/// <summary>Is met by a call from one of some services. It is its own handler, and claims of other schemes never meet it.</summary>
internal sealed class ServiceRequirement : AuthorizationHandler<ServiceRequirement>, IAuthorizationRequirement
{
    private readonly HashSet<string> _services;

    public ServiceRequirement(string[] services)
    {
        ArgumentNullException.ThrowIfNull(services);
        if (services.Length == 0)
        {
            throw new ArgumentException("Name at least one service.", nameof(services));
        }

        foreach (var service in services)
        {
            if (PeeredName.Check(service) is { } reason)
            {
                throw new ArgumentException($"The service \"{service}\" {reason}.", nameof(services));
            }
        }

        _services = [.. services];
    }

    public bool Admits(Caller caller) => _services.Contains(caller.Name) || _services.Contains(caller.FullName);

    /// <summary>ASP.NET Core logs it when a request fails the policy.</summary>
    public override string ToString() => $"The calling service must be one of {string.Join(", ", _services)}.";

    protected override Task HandleRequirementAsync(AuthorizationHandlerContext context, ServiceRequirement requirement)
    {
        if (requirement._services.Overlaps(CallerNames(context)))
        {
            context.Succeed(requirement);
        }

        return Task.CompletedTask;
    }

    /// <summary>The request knows its caller even where the user comes from another scheme.</summary>
    private static IEnumerable<string> CallerNames(AuthorizationHandlerContext context)
    {
        var request = context.Resource as HttpContext ?? (context.Resource as HubInvocationContext)?.Context.GetHttpContext();
        if (context.Resource is HttpContext own)
        {
            CallerUse.Of(own).WasRead = true;
        }

        if (request is not null && PeerConnection.CallerOf(request) is { } caller)
        {
            return [caller.Name, caller.FullName];
        }

        return from identity in context.User.Identities
               where identity.AuthenticationType == CallerClaims.Scheme
               from claim in identity.FindAll(CallerClaims.Service)
               select claim.Value;
    }
}
