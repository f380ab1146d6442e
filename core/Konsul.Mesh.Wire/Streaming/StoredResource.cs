using Google.Protobuf;

namespace Konsul.Mesh.Wire.Streaming;

/// <summary>A received resource: its wire bytes and its decoded model.</summary>
/// <param name="Footprint">In bytes; 0 in a proxy without a memory limit.</param>
internal sealed record StoredResource(string Name, string Version, ByteString Body, object Model, long Footprint);
