using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Api.Features.Catalog;

/// <param name="Instance">The instance with its node.</param>
/// <param name="Checks">The node's, then its own.</param>
internal sealed record HealthEntry(InstanceOnNode Instance, IReadOnlyList<HealthCheck> Checks);
