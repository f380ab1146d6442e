namespace Konsul.Mesh.Api.Features.NodeAgents;

public sealed record ClusterInfo(string Datacenter, string PrimaryDatacenter, bool AclEnabled, bool DefaultAllow);
