using System.Text;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Http.Blocking;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Ca;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Server.Authorization;
using Konsul.Mesh.State.Authority;
using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>Serves CA roots and leaf certificates, and authorizes client certificates.</summary>
internal sealed class ConnectEndpoints(
    ReplicatedState state, BlockingQueries queries, LeafStore leaves, ClusterSecurity security) : IEndpoints
{
    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute("/v1/connect/ca/roots") { AllNamespaces = true }.Get(RouteRule.Anonymous, RootsAsync),
        new ApiRoute("/v1/agent/connect/ca/roots") { AllNamespaces = true }.Get(RouteRule.Anonymous, RootsAsync),
        new ApiRoute("/v1/agent/connect/ca/leaf/", "Missing service name") { AllNamespaces = true }
            .Get(RouteRule.Write(AclResource.Service), LeafAsync),
        new ApiRoute("/v1/agent/connect/authorize") { AllNamespaces = true }.Post(RouteRule.Handler, AuthorizeAsync),
    ];

    private async Task RootsAsync(ApiContext context)
    {
        var ca = await queries.ReadAsync(context, [Topic.CaRoots], view => new BlockingResult<CaTable?>(view.Ca?.Index ?? 1, view.Ca));
        if (ca is null)
            throw ApiException.Failed("The CA is not ready yet");
        if (context.Query.Has("pem"))
        {
            var pem = string.Concat(ca.Roots.Select(r => RootDescription.FromDer(r.Certificate.Span).Pem));
            await context.BytesAsync(200, "application/pem-certificate-chain", Encoding.ASCII.GetBytes(pem));
            return;
        }

        await context.JsonAsync(w => CaResponse.WriteRoots(w, ca));
    }

    private async Task LeafAsync(ApiContext context)
    {
        var service = context.Parameter;
        if (Names.CheckName(service) is { } wrong)
            throw ApiException.BadRequest($"Invalid service name: \"{JsonValues.Shown(service)}\" {wrong}");

        var leaf = await leaves.GetAsync(context, context.Qualify(service));
        AuditScope.Current?.Add($"certificate:{leaf.Issued.SerialNumber}");
        context.SetReadHeaders(leaf.Index);
        await context.JsonAsync(w => CaResponse.WriteLeaf(w, leaf));
    }

    private async Task AuthorizeAsync(ApiContext context)
    {
        var body = await context.DecodeAsync(AuthorizeRequest.Shape);
        if (body.Target.Length == 0)
            throw ApiException.BadRequest("Target service must be specified");
        var target = QualifiedName.Resolve(context.NamespaceOr(body.Namespace), body.Target);
        context.Access.Require(AclResource.Service, AclAccess.Write, target);
        if (!SpiffeId.TryParse(body.ClientCertUri, out var id) || id.Service is null)
            throw ApiException.BadRequest("ClientCertURI not a valid Service identifier");
        var (allowed, reason) = Decide(id, target);
        await context.JsonAsync(w =>
        {
            w.WriteStartObject();
            w.WriteBoolean("Authorized", allowed);
            w.WriteString("Reason", reason);
            w.WriteEndObject();
        });
    }

    private (bool Allowed, string Reason) Decide(SpiffeId id, string target)
    {
        var view = state.View;
        if (view.Ca is not { } ca || id.TrustDomain != TrustDomain.ForCluster(ca.ClusterId))
            return (false, $"Identity from an external trust domain: {id.TrustDomain}");
        var decision = SidecarPolicy.DecideConnection(view, id.QualifiedService!, target, security.AllowsCallsByDefault);
        return view.Intentions.ById(decision.IntentionId) is { } intention
            ? (decision.Allowed, $"Matched intention: {intention.SourceName} => {intention.DestinationName} (ID: {intention.Id}, Precedence: {intention.Precedence})")
            : (decision.Allowed, "Default behavior configured by ACLs");
    }
}
