using Konsul.Mesh.Http.Messages;

namespace Konsul.Mesh.Proxy.Core.ExternalAuthorization;

/// <summary>The HTTP response of an authorizer.</summary>
/// <param name="Body">Null if it is too large or incomplete.</param>
internal sealed record CheckReply(int Status, FieldList Fields, byte[]? Body = null, int? GrpcStatus = null);
