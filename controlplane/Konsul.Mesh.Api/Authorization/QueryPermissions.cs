using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Queries;

namespace Konsul.Mesh.Api.Authorization;

/// <summary>
/// Consul's rules for prepared queries. Named queries and templates use query rules. An unnamed query lives as long as its session and is
/// usable by any caller with its ID, but is listed only for callers that manage tokens. Executing needs no permission, because the result
/// is filtered.
/// </summary>
public static class QueryPermissions
{
    private const string Hidden = "<hidden>";

    public static void RequireWrite(RequestAccess access, PreparedQuery query)
    {
        if (IsNamed(query) || query.Session.Length == 0)
            access.Require(AclResource.Query, AclAccess.Write, query.Name);
    }

    /// <summary>Authorizes the read and redacts the query.</summary>
    /// <exception cref="ApiException">403: the caller may not read it.</exception>
    public static PreparedQuery Read(RequestAccess access, PreparedQuery query)
    {
        if (IsNamed(query))
            access.Require(AclResource.Query, AclAccess.Read, query.Name);
        return Shown(access, query);
    }

    public static bool Sees(RequestAccess access, PreparedQuery query) =>
        Manages(access) || access.Sees.Note(IsNamed(query) && access.Allows(AclResource.Query, AclAccess.Read, query.Name));

    /// <summary>Hides the query's token unless the caller manages tokens.</summary>
    public static PreparedQuery Shown(RequestAccess access, PreparedQuery query) =>
        query.Token.Length == 0 || Manages(access) ? query : query with { Token = Hidden };

    private static bool Manages(RequestAccess access) => access.Allows(AclResource.Acl, AclAccess.Write, "");

    private static bool IsNamed(PreparedQuery query) => query.Name.Length > 0 || query.IsTemplate;
}
