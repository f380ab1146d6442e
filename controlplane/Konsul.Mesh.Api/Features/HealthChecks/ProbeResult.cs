using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Api.Features.HealthChecks;

internal readonly record struct ProbeResult(CheckStatus Status, string Output);
