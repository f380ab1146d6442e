using Konsul.Mesh.Api.Authorization;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>A caller of gRPC who is the proxy that it says it is.</summary>
/// <param name="Service">The service that it stands for.</param>
/// <param name="Access">What its token allows.</param>
internal sealed record AuthorizedCaller(string Service, RequestAccess Access);
