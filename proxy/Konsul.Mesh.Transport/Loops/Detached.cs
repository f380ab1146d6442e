using System.Runtime.CompilerServices;

namespace Konsul.Mesh.Transport.Loops;

/// <summary>
/// What an async method returns that runs for each request and that nobody waits for. Unlike a <see cref="Task"/> it allocates nothing once warm,
/// and carries no execution context. The method is to handle its own exceptions.
/// </summary>
[AsyncMethodBuilder(typeof(DetachedBuilder))]
public readonly struct Detached;
