namespace Konsul.Mesh.Proxy.Core.Traffic;

/// <summary>The requests with one method and path, or with one path prefix.</summary>
/// <param name="Method">Empty for any.</param>
/// <param name="Path">Normalized, without the query.</param>
/// <param name="IsPrefix">Whether it stands for several paths that start with <paramref name="Path"/>.</param>
/// <param name="Allowed">Completed requests that intentions allowed.</param>
/// <param name="Denied">Completed requests that they denied.</param>
/// <param name="Open">Requests that were open during the whole interval.</param>
public sealed record CallCount(string Method, string Path, bool IsPrefix, long Allowed, long Denied, long Open);
