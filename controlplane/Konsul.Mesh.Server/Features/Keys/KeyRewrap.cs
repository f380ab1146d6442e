using Konsul.Mesh.Ca;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Authority;

namespace Konsul.Mesh.Server.Features.Keys;

/// <summary>Moves what a state has sealed under one key-encryption key to another.</summary>
/// <remarks>A damaged key causes a <see cref="System.Security.Cryptography.CryptographicException"/>.</remarks>
internal sealed class KeyRewrap(StateView view, KeyEncryptionKey from, KeyEncryptionKey to)
{
    private readonly DataKeys? _record = Keys.DataKeys.Read(view);

    public IEnumerable<WrappedDataKey> DataKeys => (_record?.Keys ?? []).Select(key => key.Rewrap(from.Bytes, to.Bytes));

    public IEnumerable<string> RetiredKekIds => (_record?.RetiredKekIds ?? []).Append(from.Id).Where(id => id != to.Id);

    /// <summary>Succeeds only if the roots are still those of the view. The primary datacenter's roots have no key here.</summary>
    public SetRoots Roots() => new() { Roots = [.. view.Ca!.Roots.Select(r => r.SealedKey.IsEmpty ? r : Reseal(r))], Cas = view.Ca.Index };

    private CaRoot Reseal(CaRoot root) =>
        root with { SealedKey = SealedRoot.Reseal(root.Certificate, root.SealedKey, from.Bytes, to.Bytes) };
}
