using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Kv;

namespace Konsul.Mesh.State.Commands;

/// <summary>An operation's result; exactly one member is set. Written entries omit their value.</summary>
public sealed record TxnResult(KvEntry? Entry = null, Node? Node = null, ServiceInstance? Service = null, HealthCheck? Check = null)
{
    /// <summary>The operation's zero-based position.</summary>
    public int Operation { get; init; }
}
