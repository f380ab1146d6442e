using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.State.ConfigEntries;

namespace Konsul.Mesh.Server.Features.ConfigEntries;

/// <summary>The optional name that a user gives to a revision.</summary>
internal static class RevisionNames
{
    private const int MaxLength = 128;

    /// <summary>Reads ?revision-name=.</summary>
    public static RevisionStamp StampOf(ApiContext context) => new(Name: Check(context.Query.Value("revision-name")));

    public static string Check(string name) =>
        name.Length > MaxLength || name.Any(char.IsControl) || (name.Length > 0 && name.All(char.IsAsciiDigit))
            ? throw ApiException.BadRequest($"A revision name has at most {MaxLength} printable characters, and is not a number")
            : name;
}
