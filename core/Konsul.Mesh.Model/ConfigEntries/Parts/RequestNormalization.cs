namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>Path normalization, applied before path permissions are evaluated.</summary>
public sealed record RequestNormalization
{
    /// <summary>
    /// Leaves paths as the client sent them. A path such as <c>/a/../admin</c> can then get past a permission for <c>/admin</c>.
    /// </summary>
    public bool InsecureDisablePathNormalization { get; init; }

    /// <summary>Replaces repeated slashes in a path with one.</summary>
    public bool MergeSlashes { get; init; }

    /// <summary>Says what happens to a path that contains <c>%2F</c>. The last value means the default.</summary>
    /// <field default="`KEEP_UNCHANGED`" values="KEEP_UNCHANGED REJECT_REQUEST UNESCAPE_AND_FORWARD UNESCAPE_AND_REDIRECT
    ///     IMPLEMENTATION_SPECIFIC_DEFAULT"/>
    public string PathWithEscapedSlashesAction { get; init => field = value ?? ""; } = "";

    /// <summary>Says what happens to a request with <c>_</c> in a header's name.</summary>
    /// <field default="`ALLOW`" values="ALLOW REJECT_REQUEST DROP_HEADER"/>
    public string HeadersWithUnderscoresAction { get; init => field = value ?? ""; } = "";
}
