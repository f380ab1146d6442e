namespace Konsul.Mesh.Kubernetes.Clusters;

/// <summary>The Helm values that the chart records on the servers' StatefulSet.</summary>
internal sealed record Release(
    int Replicas, string Datacenter, string PrimaryDatacenter, bool Federated, bool Etcd, string LogLevel, string DefaultIntentionPolicy,
    bool HasTraceEndpoint = false);
