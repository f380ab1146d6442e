namespace Konsul.Mesh.Server.Features.Database;

/// <summary>A kind of credentials that can be issued.</summary>
/// <param name="Connection">The name of the <see cref="DatabaseConnection"/>.</param>
/// <param name="MemberOf">The PostgreSQL roles whose privileges a user gets. The first inherits what the user created.</param>
internal sealed record DatabaseRole(string Connection, string[] MemberOf, TimeSpan DefaultTtl, TimeSpan MaxTtl);
