using System.Net;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>The result of a DNS lookup.</summary>
/// <param name="Failure">Why there are no addresses.</param>
internal readonly record struct Resolution(IPAddress[] Addresses, Exception? Failure = null);
