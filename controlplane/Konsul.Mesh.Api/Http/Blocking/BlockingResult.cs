namespace Konsul.Mesh.Api.Http.Blocking;

/// <summary>The result of a read against one state view.</summary>
/// <param name="Index">The index of the result's last change, sent as X-Consul-Index.</param>
/// <param name="Missing">
/// The item does not exist. A blocked query keeps waiting while it is missing, because the index is then the whole table's.
/// </param>
public readonly record struct BlockingResult<T>(ulong Index, T Value, bool Missing = false);
