using System.Collections.Frozen;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.Catalog;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model;
using Konsul.Mesh.State.Transactions;

namespace Konsul.Mesh.Server.Features.Transactions;

/// <summary>One <c>/v1/txn</c> operation: an object with exactly one of KV, Node, Service and Check.</summary>
internal sealed class TransactionRequest
{
    public static JsonTypeInfo<List<TransactionRequest>> Shape => TransactionRequestJson.Default.ListTransactionRequest;

    [JsonPropertyName("KV")]
    public KeyOperation? Key { get; init; }

    public NodeOperation? Node { get; init; }

    public ServiceOperation? Service { get; init; }

    public CheckOperation? Check { get; init; }

    private static TxnVerb VerbOf(string word, FieldPath path, FrozenDictionary<string, TxnVerb> verbs) =>
        verbs.TryGetValue(word, out var verb)
            ? verb
            : throw new DecodeException($"field \"{path}\": unknown verb \"{JsonValues.Shown(word)}\"");

    internal sealed class KeyOperation : IHasFieldRules
    {
        [JsonConverter(typeof(KeyVerb))]
        public TxnVerb Verb { get; init; }

        public string Key { get; init; } = "";

        /// <summary>Empty for the request's namespace.</summary>
        [JsonConverter(typeof(NamespaceName))]
        public string Namespace { get; init; } = "";

        public byte[] Value { get; init; } = [];

        public ulong Flags { get; init; }

        public ulong Index { get; init; }

        public string Session { get; init; } = "";

        FieldRules IHasFieldRules.FieldRules => new() { Ignored = ["Partition"] };
    }

    internal sealed class NodeOperation
    {
        [JsonConverter(typeof(CatalogVerb))]
        public TxnVerb Verb { get; init; }

        public NodeRequest? Node { get; init; }
    }

    internal sealed class ServiceOperation
    {
        [JsonConverter(typeof(CatalogVerb))]
        public TxnVerb Verb { get; init; }

        public string Node { get; init; } = "";

        public IndexedService? Service { get; init; }
    }

    internal sealed class CheckOperation
    {
        [JsonConverter(typeof(CatalogVerb))]
        public TxnVerb Verb { get; init; }

        public IndexedCheck? Check { get; init; }
    }

    internal sealed class IndexedService : CatalogServiceRequest
    {
        [JsonConverter(typeof(IndexIfNumber))]
        public ulong ModifyIndex { get; init; }
    }

    internal sealed class IndexedCheck : CheckRequest
    {
        [JsonConverter(typeof(IndexIfNumber))]
        public ulong ModifyIndex { get; init; }
    }

    internal sealed class KeyVerb() : TextConverter<TxnVerb>((word, path) => VerbOf(word, path, TxnVerbs.OfKeys));

    internal sealed class CatalogVerb() : TextConverter<TxnVerb>((word, path) => VerbOf(word, path, TxnVerbs.OfCatalog));

    internal sealed class NamespaceName() : TextConverter<string>((name, path) =>
        name.Length > 0 && NamespacedKey.CheckNamespace(name) is { } reason
            ? throw new DecodeException($"field \"{path}\" {reason}")
            : name);

    /// <summary>Reads a ModifyIndex, which other endpoints ignore. A value that is no number counts as 0.</summary>
    internal sealed class IndexIfNumber : FieldConverter<ulong>
    {
        protected override ulong Read(ref Utf8JsonReader reader, FieldPath path)
        {
            if (reader.TokenType != JsonTokenType.Number)
            {
                reader.Skip();
                return 0;
            }

            return reader.TryGetUInt64(out var index)
                ? index
                : throw new DecodeException("field \"ModifyIndex\" must be a non-negative integer");
        }
    }
}

[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(List<TransactionRequest>))]
internal sealed partial class TransactionRequestJson : JsonSerializerContext;
