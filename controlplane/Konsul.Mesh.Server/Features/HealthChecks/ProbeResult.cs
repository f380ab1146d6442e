using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Server.Features.HealthChecks;

internal readonly record struct ProbeResult(CheckStatus Status, string Output);
