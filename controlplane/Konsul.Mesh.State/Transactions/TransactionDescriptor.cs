using System.Text.Json.Serialization;
using Konsul.Mesh.State.Tables;

namespace Konsul.Mesh.State.Transactions;

internal sealed class TransactionDescriptor : Descriptor
{
    public TransactionDescriptor()
        : base(TransactionJson.Default)
    {
        Command<Transaction>(36, "transaction", TransactionCommands.Apply);
    }
}

[JsonSourceGenerationOptions(IgnoreReadOnlyProperties = true, RespectNullableAnnotations = true)]
[JsonSerializable(typeof(Transaction))]
internal sealed partial class TransactionJson : JsonSerializerContext;
