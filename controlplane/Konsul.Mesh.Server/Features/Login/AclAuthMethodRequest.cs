using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.Server.Features.Login;

internal sealed class AclAuthMethodRequest
{
    public AclAuthMethod Method { get; private set; } = new();

    public static JsonShape<AclAuthMethodRequest> Shape { get; } = new JsonShape<AclAuthMethodRequest>(() => new AclAuthMethodRequest())
        .Add("Name", static (ref r, d, p) => d.Method = d.Method with { Id = JsonValues.String(ref r, p) })
        .Add("Type", static (ref r, d, p) => d.Method = d.Method with { Type = JsonValues.String(ref r, p) })
        .Add("DisplayName", static (ref r, d, p) => d.Method = d.Method with { DisplayName = JsonValues.String(ref r, p) })
        .Add("Description", static (ref r, d, p) => d.Method = d.Method with { Description = JsonValues.String(ref r, p) })
        .Add("MaxTokenTTL", static (ref r, d, p) => d.Method = d.Method with { MaxTokenTtl = JsonValues.Duration(ref r, p) })
        .Add("TokenLocality", static (ref r, d, p) => d.Method = d.Method with { TokenLocality = JsonValues.String(ref r, p) })
        .Add("Config", static (ref r, d, p) => d.Method = d.Method with { Config = JsonValues.Raw(ref r, p) })
        .Ignore("NamespaceRules", "CreateIndex", "ModifyIndex", "Namespace", "Partition");
}
