using System.Net;
using Microsoft.Extensions.Primitives;

namespace Konsul.Mesh.Proxy.Core.Routing;

/// <summary>What the variables of a header edit read from a request.</summary>
internal interface IEditedRequest
{
    /// <summary>The remote address, or the client address reported by trusted proxies.</summary>
    IPAddress? Client { get; }

    /// <summary>The listener's scheme, or the one reported by trusted proxies.</summary>
    string ClientScheme { get; }

    /// <summary>The other end of the connection.</summary>
    IPEndPoint? Remote { get; }

    /// <summary>The port that the client connected to.</summary>
    int LocalPort { get; }

    string Protocol { get; }

    /// <summary>The client's SNI; null without one.</summary>
    string? ServerName { get; }

    DateTimeOffset Now { get; }

    /// <summary>A header, or one of :method, :path, :scheme and :authority.</summary>
    StringValues HeaderOrPseudoHeader(string name);
}
