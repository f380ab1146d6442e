using Google.Protobuf;

namespace Konsul.Mesh.Wire.Streaming;

/// <summary>A received resource: its wire bytes and its decoded model.</summary>
internal sealed record StoredResource(string Name, string Version, ByteString Body, object Model);
