using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Api.Features.Catalog;

/// <summary>An instance with its node.</summary>
public sealed record InstanceOnNode(Node Node, ServiceInstance Service);
