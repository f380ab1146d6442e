namespace Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;

/// <summary>Requests with equal keys are one flow. Finding a flow by this key allocates nothing.</summary>
/// <param name="caller">Stands for the calling service; null for the local app and for the clients of an ingress gateway.</param>
/// <param name="destination">The cluster's name, which keeps no retired cluster alive; null if there is none.</param>
/// <param name="route">Such as <c>GET /orders/{id}</c>.</param>
internal readonly ref struct RequestFlowKey(object? caller, string? destination, ReadOnlySpan<char> route)
{
    public object? Caller { get; } = caller;

    public string? Destination { get; } = destination;

    public ReadOnlySpan<char> Route { get; } = route;

    /// <summary>The form in which a dictionary keeps a key.</summary>
    internal sealed record Stored(object? Caller, string? Destination, string Route)
    {
        public RequestFlowKey AsKey() => new(Caller, Destination, Route);
    }

    internal sealed class Comparer : IEqualityComparer<Stored>, IAlternateEqualityComparer<RequestFlowKey, Stored>
    {
        public Stored Create(RequestFlowKey alternate) => new(alternate.Caller, alternate.Destination, new string(alternate.Route));

        public bool Equals(RequestFlowKey alternate, Stored other) =>
            Equals(alternate.Caller, other.Caller)
            && alternate.Destination == other.Destination
            && alternate.Route.SequenceEqual(other.Route);

        public bool Equals(Stored? x, Stored? y) => x == y;

        public int GetHashCode(RequestFlowKey alternate) =>
            HashCode.Combine(alternate.Caller, alternate.Destination, string.GetHashCode(alternate.Route));

        public int GetHashCode(Stored obj) => GetHashCode(obj.AsKey());
    }
}
