using System.Globalization;
using Konsul.Mesh.Discovery.Resources;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Discovery.Streams;

/// <summary>
/// A stream's subscription to one resource type. At most one response is in flight, and its versions count as held once it is ACKed. A
/// NACKed resource is not resent until it changes. The proxy may have kept any part of a response that it rejected, so the change is sent
/// even if it goes back to the version that was ACKed last.
/// </summary>
internal sealed class TypeSubscription(ResourceType type)
{
    /// <summary>Limits the names that a proxy may subscribe to or report, to bound memory per stream.</summary>
    public const int MaxNames = 200_000;

    private readonly HashSet<string> _names = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _held = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _refused = new(StringComparer.Ordinal);
    private bool _everything;
    private DeltaResponse? _inFlight;

    /// <summary>Resources that were found to need no response, so that a change of one type does not compare all others again.</summary>
    private object? _settled;

    public ResourceType Type => type;

    public long Sent { get; private set; }

    public long Acked { get; private set; }

    public long Nacked { get; private set; }

    public string? LastNackError { get; private set; }

    public bool IsWaiting => _inFlight is not null;

    public bool IsWanted => _everything || _names.Count > 0;

    /// <summary>False when the proxy names more than <see cref="MaxNames"/>.</summary>
    public bool Subscribe(DeltaRequest request)
    {
        _settled = null;
        foreach (var (name, version) in request.InitialVersions)
        {
            _held[name] = version;
        }

        foreach (var name in request.Subscribe)
        {
            _everything |= name == "*";
            _names.Add(name);
        }

        foreach (var name in request.Unsubscribe)
        {
            _everything &= name != "*";
            _names.Remove(name);
            _held.Remove(name);
            _refused.Remove(name);
        }

        return _names.Count <= MaxNames && _held.Count <= MaxNames;
    }

    /// <summary>Handles an ACK or NACK. False if its nonce is stale, in which case it is ignored.</summary>
    public bool Acknowledge(string nonce, string? error)
    {
        if (_inFlight is not { } answered || answered.Nonce != nonce)
        {
            return false;
        }

        (_inFlight, _settled) = (null, null);
        if (error is null)
        {
            Acked++;

            // The reason stays while the proxy still lacks what it rejected, although it accepts other resources of the type.
            var rejected = _refused.Count;
            Hold(answered);
            LastNackError = rejected > 0 && _refused.Count == rejected ? LastNackError : null;
        }
        else
        {
            Nacked++;
            LastNackError = error;
            foreach (var resource in answered.Resources)
            {
                _refused[resource.Name] = resource.Version;
            }

            foreach (var name in answered.Removed)
            {
                _refused[name] = "";
            }
        }

        return true;
    }

    /// <summary>The version of a resource that the proxy has accepted, or said it has; null for none.</summary>
    public string? HeldVersion(string name) => _held.GetValueOrDefault(name);

    /// <summary>Whether nothing is missing or surplus.</summary>
    public bool IsSettled(ResourceSet wanted)
    {
        if (!ReferenceEquals(_settled, wanted.Of(type)))
        {
            _settled = Missing(wanted).Any() || Surplus(wanted).Any() ? null : wanted.Of(type);
        }

        return _settled is not null;
    }

    /// <summary>Whether the proxy has accepted exactly these resources. After a NACK it may hold any part of what it rejected.</summary>
    public bool IsApplied(ResourceSet wanted) => !IsWaiting && _refused.Count == 0 && IsSettled(wanted);

    /// <summary>Subscribed resources that the proxy lacks or has in another version, except versions that it rejected.</summary>
    public IEnumerable<EncodedResource> Missing(ResourceSet wanted) => wanted.Of(type).Values
        .Where(r => (_everything || _names.Contains(r.Name)) && !(r.IsPlaceholder && _held.ContainsKey(r.Name))
            && LastSentVersion(r.Name) != r.Version);

    /// <summary>The names of resources to remove from the proxy.</summary>
    public IEnumerable<string> Surplus(ResourceSet wanted)
    {
        var resources = wanted.Of(type);
        var sent = _held.Keys.Concat(_refused.Keys.Where(name => !_held.ContainsKey(name)));
        return sent.Where(name => !resources.ContainsKey(name) && LastSentVersion(name) != "");
    }

    /// <summary>Builds a response and marks it as in flight.</summary>
    public DeltaResponse Send(IEnumerable<Resource> resources, IEnumerable<string> removed, long nonce)
    {
        var response = new DeltaResponse { Type = type, Nonce = nonce.ToString(CultureInfo.InvariantCulture) };
        response.Resources.AddRange(resources);
        response.Removed.AddRange(removed);
        _inFlight = response;
        Sent++;
        return response;
    }

    /// <returns>Empty if it was a removal, and null if there was none.</returns>
    private string? LastSentVersion(string name) => _refused.GetValueOrDefault(name) ?? _held.GetValueOrDefault(name);

    private void Hold(DeltaResponse answered)
    {
        foreach (var resource in answered.Resources)
        {
            _held[resource.Name] = resource.Version;
            _refused.Remove(resource.Name);
        }

        foreach (var name in answered.Removed)
        {
            _held.Remove(name);
            _refused.Remove(name);
        }
    }
}
