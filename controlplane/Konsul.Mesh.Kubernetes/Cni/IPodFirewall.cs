using Konsul.Mesh.Injection;
using Microsoft.Win32.SafeHandles;

namespace Konsul.Mesh.Kubernetes.Cni;

/// <summary>The capture rules of a network namespace, which is given as an open file.</summary>
internal interface IPodFirewall
{
    Task<bool> HasRulesAsync(SafeFileHandle network, CancellationToken cancellation);

    /// <exception cref="CniException">The rules were refused.</exception>
    Task ApplyAsync(SafeFileHandle network, RedirectRules rules, CancellationToken cancellation);
}
