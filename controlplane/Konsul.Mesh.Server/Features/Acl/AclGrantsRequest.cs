using System.Collections.Immutable;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.State.Acl;

namespace Konsul.Mesh.Server.Features.Acl;

/// <summary>The fields that tokens and roles have in common.</summary>
internal abstract class AclGrantsRequest
{
    public ImmutableArray<AclLink> Policies { get; init; } = [];

    public ImmutableArray<AclServiceIdentity> ServiceIdentities { get; init; } = [];

    public ImmutableArray<AclNodeIdentity> NodeIdentities { get; init; } = [];

    public ImmutableArray<TemplateUse> TemplatedPolicies { get; init; } = [];

    /// <exception cref="ApiException">400: an unknown policy or template, or an invalid name.</exception>
    public AclGrants ResolveGrants(AclView acl)
    {
        foreach (var service in ServiceIdentities)
            CheckName(AclTemplate.Service, service.ServiceName);
        foreach (var node in NodeIdentities)
            CheckName(AclTemplate.Node, node.NodeName);
        foreach (var templated in TemplatedPolicies)
            CheckTemplate(templated.ToPolicy());
        return new AclGrants
        {
            Policies = AclLink.Resolve(Policies, "policy", acl.Policy, acl.PolicyByName),
            ServiceIdentities = [.. ServiceIdentities.Select(s => s with { ServiceName = QualifiedName.Resolve("", s.ServiceName) })],
            NodeIdentities = NodeIdentities,
            TemplatedPolicies = [.. TemplatedPolicies.Select(t => t.ToPolicy().Canonical())],
        };
    }

    /// <exception cref="ApiException">400: there is no such template, or the name does not fit it.</exception>
    public static AclTemplate CheckTemplate(AclTemplatedPolicy templated)
    {
        if (!AclTemplate.All.TryGetValue(templated.TemplateName, out var template))
            throw ApiException.BadRequest($"no such ACL templated policy with Name \"{JsonValues.Shown(templated.TemplateName)}\"");
        if (template.TakesName)
            CheckName(template, templated.Name);
        else if (templated.Name.Length > 0)
            throw ApiException.BadRequest($"{template.Name} does not take a name");
        return template;
    }

    private static void CheckName(AclTemplate template, string name)
    {
        if (!template.Accepts(name))
        {
            throw ApiException.BadRequest(
                $"identity \"{JsonValues.Shown(name)}\" has an invalid name. Only alphanumeric characters, '-', '_' and '.' are allowed");
        }
    }

    internal sealed class TemplateUse : IHasFieldRules
    {
        public string TemplateName { get; init; } = "";

        public TemplateVariables TemplateVariables { get; init; } = new();

        public ImmutableArray<string> Datacenters { get; init; } = [];

        FieldRules IHasFieldRules.FieldRules => new() { Ignored = ["TemplateID"] };

        public AclTemplatedPolicy ToPolicy() =>
            new() { TemplateName = TemplateName, Name = TemplateVariables.Name, Datacenters = Datacenters };
    }

    internal sealed class TemplateVariables
    {
        public string Name { get; init; } = "";
    }
}
