namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>Writes the answer to a request that is not forwarded. Any lane may decide on one; it is always the HTTP engine that writes it.</summary>
internal delegate Task Rejection(RequestContext context);
