using System.Text;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Server.Features.Vault;

namespace Konsul.Mesh.Server.Features.Database;

/// <summary>Reads a write of a role. A field that it lacks keeps its stored value.</summary>
internal static class RoleRequest
{
    /// <summary>PostgreSQL truncates longer names, which could then name another role.</summary>
    private const int MaxIdentifierBytes = 63;

    private static readonly TimeSpan DefaultTtl = TimeSpan.FromHours(1);
    private static readonly TimeSpan DefaultMaxTtl = TimeSpan.FromHours(24);

    public static string[] Fields { get; } =
        ["db_name", "member_of", RoleStatements.CreationField, RoleStatements.RevocationField, "default_ttl", "max_ttl"];

    /// <param name="findConnection">Returns the connection with a name, or null.</param>
    /// <exception cref="ApiException">400: something is missing or malformed.</exception>
    public static DatabaseRole Read(VaultRequest request, DatabaseRole? old, Func<string, DatabaseConnection?> findConnection)
    {
        var name = request.Text("db_name") ?? old?.Connection ?? request.Required("db_name");
        var connection = findConnection(name) ?? throw ApiException.BadRequest("db_name must name a connection under database/config");
        var (ttl, maxTtl) = ReadTtls(request, old);
        if (connection.MySql is null)
        {
            request.Refuse("is for MySQL; a PostgreSQL role has member_of", RoleStatements.CreationField, RoleStatements.RevocationField);
            return new DatabaseRole(name, ReadGroups(request, old), ttl, maxTtl);
        }

        request.Refuse($"is for PostgreSQL; a MySQL role has {RoleStatements.CreationField}", "member_of");
        return new DatabaseRole(name, MemberOf: [], ttl, maxTtl) { Statements = RoleStatements.Read(request, old?.Statements) };
    }

    private static string[] ReadGroups(VaultRequest request, DatabaseRole? old)
    {
        var groups = request.List("member_of") ?? old?.MemberOf ?? [];
        return groups.Length > 0 && groups.All(IsIdentifier)
            ? groups
            : throw ApiException.BadRequest($"member_of must list PostgreSQL roles, with names of at most {MaxIdentifierBytes} bytes");

        static bool IsIdentifier(string name) => Encoding.UTF8.GetByteCount(name) is > 0 and <= MaxIdentifierBytes && !name.Contains('\0');
    }

    private static (TimeSpan Default, TimeSpan Max) ReadTtls(VaultRequest request, DatabaseRole? old)
    {
        var (ttl, max) = (Positive("default_ttl") ?? old?.DefaultTtl, Positive("max_ttl") ?? old?.MaxTtl);
        max ??= ttl > DefaultMaxTtl ? ttl : DefaultMaxTtl;
        ttl ??= max < DefaultTtl ? max : DefaultTtl;
        return ttl <= max ? (ttl.Value, max.Value) : throw ApiException.BadRequest("default_ttl must not exceed max_ttl");

        TimeSpan? Positive(string field) => request.Duration(field) is { Ticks: > 0 } duration ? duration : null;
    }
}
