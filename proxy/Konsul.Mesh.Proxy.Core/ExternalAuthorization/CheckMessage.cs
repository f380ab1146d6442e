using Konsul.Mesh.Http.Messages;

namespace Konsul.Mesh.Proxy.Core.ExternalAuthorization;

/// <summary>The HTTP request to an authorizer.</summary>
internal sealed record CheckMessage(string Method, string Target, FieldList Fields, string? ContentType, ReadOnlyMemory<byte> Body);
