using System.Collections;
using System.Text.Json;
using Konsul.Mesh.Api.Features.Catalog;
using Konsul.Mesh.Api.Features.Kv;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.State.Acl;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.Server.Features.Transactions;

/// <summary>Writes a transaction response. An empty list is written as null.</summary>
internal static class TransactionResponse
{
    public static IEnumerable Steps(
        Utf8JsonWriter writer, IReadOnlyList<TxnResult>? results, IReadOnlyList<TxnError> errors, AclFilter sees)
    {
        writer.WriteStartObject();
        writer.WritePropertyName("Results");
        if (results is { Count: > 0 })
        {
            foreach (var step in writer.ListSteps(results, (w, result) => WriteResult(w, result, sees)))
                yield return step;
        }
        else
        {
            writer.WriteNullValue();
        }
        writer.WritePropertyName("Errors");
        if (errors.Count > 0)
            writer.WriteList(errors, WriteError);
        else
            writer.WriteNullValue();
        writer.WriteEndObject();
    }

    private static void WriteResult(Utf8JsonWriter writer, TxnResult result, AclFilter sees)
    {
        writer.WriteStartObject();
        if (result.Entry is { } entry)
        {
            writer.WritePropertyName("KV");
            KvResponse.Write(writer, entry);
        }
        else if (result.Node is { } node)
        {
            writer.WritePropertyName("Node");
            NodeResponse.Write(writer, node);
        }
        else if (result.Service is { } service)
        {
            writer.WritePropertyName("Service");
            ServiceResponse.WriteOfNode(writer, service);
        }
        else if (result.Check is { } check)
        {
            writer.WritePropertyName("Check");
            CheckResponse.For(sees)(writer, check);
        }

        writer.WriteEndObject();
    }

    private static void WriteError(Utf8JsonWriter writer, TxnError error)
    {
        writer.WriteStartObject();
        writer.WriteNumber("OpIndex", error.Operation);
        writer.WriteString("What", error.What);
        writer.WriteEndObject();
    }
}
