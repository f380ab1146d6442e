using System.Diagnostics.CodeAnalysis;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>A <see cref="MeshPool"/> was redirected out of the mesh, and has sent nothing there.</summary>
[SuppressMessage("Design", "CA1064", Justification = "The app never sees it.")]
internal sealed class OutsideHostException() : Exception("The host is outside the mesh.");
