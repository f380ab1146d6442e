namespace Konsul.Mesh.Server.Features.Login.AppRole;

/// <summary>A secret ID without its value, whose hash is part of the record's key.</summary>
/// <param name="Accessor">Names it in lists and logs.</param>
/// <param name="Created">When.</param>
/// <param name="Expires">Null for never.</param>
/// <param name="UsesLeft">Zero for unlimited: the last use deletes the record.</param>
/// <param name="Metadata">Goes into the description of its tokens.</param>
internal sealed record StoredSecretId(
    string Accessor, DateTimeOffset Created, DateTimeOffset? Expires, int UsesLeft, Dictionary<string, string> Metadata);
