using System.Collections.Immutable;
using System.Globalization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;

namespace Konsul.Mesh.Server.Features.Acl;

/// <summary>A token create or update request. Clients may send back a token as they read it.</summary>
internal sealed class AclTokenRequest
{
    public string AccessorId { get; private set; } = "";

    public string SecretId { get; private set; } = "";

    public string Description { get; private set; } = "";

    public AclGrantsRequest Grants { get; } = new();

    public ImmutableArray<AclLink> Roles { get; private set; } = [];

    public bool Local { get; private set; }

    /// <summary>Zero for none.</summary>
    public TimeSpan ExpirationTtl { get; private set; }

    /// <summary>Null for none.</summary>
    public DateTimeOffset? ExpirationTime { get; private set; }

    public static JsonShape<AclTokenRequest> Shape { get; } = AclGrantsRequest.AddTo(new JsonShape<AclTokenRequest>(() => new AclTokenRequest()), static d => d.Grants)
        .Add("AccessorID", static (ref r, d, p) => d.AccessorId = JsonValues.String(ref r, p))
        .Add("SecretID", static (ref r, d, p) => d.SecretId = JsonValues.String(ref r, p))
        .Add("Description", static (ref r, d, p) => d.Description = JsonValues.String(ref r, p))
        .Add("Roles", static (ref r, d, p) => d.Roles = JsonValues.List(ref r, p, AclLink.Read))
        .Add("Local", static (ref r, d, p) => d.Local = JsonValues.Bool(ref r, p))
        .Add("ExpirationTTL", static (ref r, d, p) => d.ExpirationTtl = JsonValues.Duration(ref r, p))
        .Add("ExpirationTime", static (ref r, d, p) => d.ExpirationTime = Time(JsonValues.String(ref r, p), p))
        .Ignore("ID", "AuthMethod", "AuthMethodNamespace", "Username", "CreateTime", "Hash", "Legacy", "Rules")
        .Ignore("CreateIndex", "ModifyIndex", "Namespace", "Partition");

    private static DateTimeOffset? Time(string text, string path) =>
        !DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time)
            ? throw new DecodeException($"field \"{path}\" must be an RFC 3339 time such as \"2030-01-02T15:04:05Z\"")
            : time.Year > 1 ? time : null;
}
