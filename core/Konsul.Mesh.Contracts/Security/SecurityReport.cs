using System.ComponentModel.DataAnnotations;

namespace Konsul.Mesh.Contracts.Security;

/// <summary>The settings that every server of a datacenter enforces.</summary>
public sealed record SecurityReport
{
    /// <summary>This is `off` without ACLs, and otherwise their default policy.</summary>
    [AllowedValues("off", "allow", "deny")]
    public string Acl { get; set; } = "";

    /// <summary>If this is true, listing keys requires `key:list`.</summary>
    public bool KeyListPolicy { get; set; }

    /// <summary>This decides a call that no intention matches.</summary>
    [AllowedValues("allow", "deny")]
    public string DefaultIntentionPolicy { get; set; } = "";
}
