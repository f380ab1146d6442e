using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Model.Kv;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.Api.Features.Kv;

/// <summary>Replaces KV values that are references, for reads with <c>?resolve</c>.</summary>
public interface IValueResolver
{
    /// <summary>Fires when the target of any reference may have changed.</summary>
    Topic Targets { get; }

    /// <summary>The last change to the target of a reference among these entries; 0 if there is no reference.</summary>
    ulong IndexOf(StateView view, IEnumerable<KvEntry> entries);

    /// <summary>Checks and audits an entry that is a reference, before the response begins.</summary>
    /// <exception cref="Errors.ApiException">The caller may not read the target, or it does not exist.</exception>
    void Require(ApiContext context, StateView view, KvEntry entry);

    /// <summary>For an entry that has passed <see cref="Require"/>.</summary>
    KvEntry Resolve(StateView view, KvEntry entry);
}
