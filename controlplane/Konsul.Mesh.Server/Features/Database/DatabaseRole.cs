using System.Text.Json.Serialization;

namespace Konsul.Mesh.Server.Features.Database;

/// <summary>A kind of credentials that can be issued.</summary>
/// <param name="Connection">The name of the <see cref="DatabaseConnection"/>.</param>
/// <param name="MemberOf">The PostgreSQL roles whose privileges a user gets. The first inherits what the user created.</param>
internal sealed record DatabaseRole(string Connection, string[] MemberOf, TimeSpan DefaultTtl, TimeSpan MaxTtl)
{
    /// <summary>Null for PostgreSQL. A MySQL role has these in place of <see cref="MemberOf"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public RoleStatements? Statements { get; init; }

    public bool Suits(DatabaseConnection connection) => (Statements is null) == (connection.MySql is null);
}
