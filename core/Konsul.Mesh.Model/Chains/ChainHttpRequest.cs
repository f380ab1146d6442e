using System.Collections.Immutable;
using Konsul.Mesh.Model.Headers;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.Chains;

/// <summary>A hypothetical request, for predicting its route.</summary>
/// <param name="Method">Upper case.</param>
/// <param name="Target">Path and query as a client sends them.</param>
/// <param name="Headers">In order; names without case.</param>
public sealed record ChainHttpRequest(string Method, string Target, ImmutableArray<KeyValuePair<string, string>> Headers) : IRoutedRequest
{
    public string Scheme { get; init; } = "http";

    /// <summary>Whether <see cref="Target"/> comes from a <see cref="PathNormalizer"/>, which may be disabled.</summary>
    public bool IsNormalized { get; init; }

    public string Path => IsNormalized ? RequestPath.WithoutQuery(Target) : RequestPath.Of(Target);

    public string? QueryValue(string name) => QueryText.First(Target.AsSpan(Math.Max(Target.IndexOf('?'), 0)), name);

    public string? HeaderValue(string name)
    {
        if (name is [':', ..])
        {
            var query = Target[RequestPath.WithoutQuery(Target).Length..];
            return PseudoHeaders.ValueOf(name, Method, Scheme, HeaderValue("Host"), Path + query);
        }

        var values = Headers.Where(h => string.Equals(h.Key, name, StringComparison.OrdinalIgnoreCase)).Select(h => h.Value).ToList();
        return values.Count == 0 ? null : string.Join(',', values);
    }
}
