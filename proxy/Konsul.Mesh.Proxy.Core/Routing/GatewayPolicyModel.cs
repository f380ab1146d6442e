using System.Net;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Proxy.Core.Identity;

namespace Konsul.Mesh.Proxy.Core.Routing;

/// <summary>An <see cref="EdgePolicy"/>, compiled.</summary>
internal sealed class GatewayPolicyModel(EdgePolicy policy, FileSecrets files)
{
    private readonly IPNetwork[] _sources = [.. policy.AllowedSources.Select(AddressRanges.Parse)];

    /// <summary>Null for the gateway's own setting, as in <see cref="Compresses"/>.</summary>
    public long? MaxRequestBytes => policy.MaxRequestBytes;

    public bool? Compresses => policy.Compress;

    public BasicAuthModel? BasicAuth { get; } = policy.BasicAuth is { } settings ? new(settings, files) : null;

    /// <summary>Null for none.</summary>
    public IReadOnlyList<ExternalCheck>? Checks { get; } = policy.Authorizer is { } authorizer ? [ExternalCheck.Of(authorizer)] : null;

    /// <summary>Whether none of its requests needs the general path.</summary>
    public bool IsAlwaysFast => policy is { Authorizer: null, MaxRequestBytes: null or 0 };

    public static GatewayPolicyModel? Of(EdgePolicy? policy, FileSecrets files) => policy is null ? null : new(policy, files);

    public bool Admits(IPAddress? client) => _sources.Length == 0 || AddressRanges.Contain(_sources, client);

    /// <summary>A connection that is relayed has no password, and cannot be checked by an authorizer.</summary>
    public bool AdmitsConnection(EndPoint? client) => BasicAuth is null && Checks is null && Admits((client as IPEndPoint)?.Address);
}
