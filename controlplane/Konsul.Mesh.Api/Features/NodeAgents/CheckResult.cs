using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Api.Features.NodeAgents;

public sealed record CheckResult(string Id, CheckStatus Status, string Output);
