namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>HTTP basic authentication (RFC 7617). A request without a valid user name and password gets 401.</summary>
public sealed record BasicAuthentication
{
    public const string DefaultRealm = "Restricted";

    /// <summary>Names an htpasswd file on the gateway's machine, which is reloaded when it changes.</summary>
    /// <field default="required"/>
    public string UserFile { get; init => field = value ?? ""; } = "";

    /// <summary>Names the protected area. A browser uses one password for all pages of a host that have the same realm.</summary>
    /// <field default="`Restricted`"/>
    public string Realm { get; init => field = value ?? ""; } = "";
}
