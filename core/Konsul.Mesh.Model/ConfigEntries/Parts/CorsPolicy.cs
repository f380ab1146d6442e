using System.Collections.Immutable;
using Konsul.Mesh.Model.Headers;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>Cross-origin resource sharing, with the semantics of the Gateway API's CORS filter.</summary>
public sealed record CorsPolicy
{
    /// <summary>
    /// Lists origins as <c>SCHEME://HOST[:PORT]</c>, where the host may be <c>*</c> or start with <c>*.</c>. A lone <c>*</c> allows any
    /// origin.
    /// </summary>
    public ImmutableArray<string> AllowOrigins { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>Lists the methods that those origins may use. A lone <c>*</c> allows any.</summary>
    public ImmutableArray<string> AllowMethods { get; init => field = HttpMethodNames.Normalize(value); } = [];

    /// <summary>Lists the request headers that those origins may send. A lone <c>*</c> allows any.</summary>
    public ImmutableArray<string> AllowHeaders { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>Lists the response headers that scripts may read.</summary>
    public ImmutableArray<string> ExposeHeaders { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>Lets browsers send cookies and other credentials.</summary>
    public bool AllowCredentials { get; init; }

    /// <summary>Sets the seconds for which a browser may cache the response to a preflight request.</summary>
    /// <field default="`5`"/>
    public int MaxAge { get; init; }
}
