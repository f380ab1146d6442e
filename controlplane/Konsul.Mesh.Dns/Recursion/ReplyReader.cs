using System.Buffers.Binary;
using Konsul.Mesh.Dns.Answers;
using Konsul.Mesh.Dns.Wire;

namespace Konsul.Mesh.Dns.Recursion;

/// <summary>Turns another Konsul server's response back into an <see cref="Answer"/>, which can be shortened like a local one.</summary>
internal static class ReplyReader
{
    /// <summary>Priority, weight and port precede the target.</summary>
    private const int SrvTargetAt = 6;

    /// <param name="age">Is subtracted from each TTL.</param>
    /// <returns>The instances in the order in which that server has drawn them.</returns>
    public static Answer Read(ReadOnlySpan<byte> message, TimeSpan age, DnsZone? zone)
    {
        var at = DomainName.Skip(message, HeaderFlags.HeaderLength) + 4;
        var answers = ReadSection(message, countAt: 6, ref at, age);
        ReadSection(message, countAt: 8, ref at, age);
        var addresses = ReadSection(message, countAt: 10, ref at, age)
            .Where(record => record.Type is RecordType.A or RecordType.Aaaa)
            .GroupBy(record => Convert.ToHexString(record.Owner!))
            .ToDictionary(target => target.Key, target => target.ToArray());

        // The records after a CNAME belong to its target.
        AnswerRecord[] records = answers is [{ Type: RecordType.Cname } alias, .. var led]
            ? [alias.LeadingTo([.. led])]
            : [.. answers.Select(WithAddresses)];
        return new Answer { Code = (ResponseCode)(message[3] & HeaderFlags.CodeMask), Zone = zone, Records = records, Ordered = true };

        AnswerRecord WithAddresses(AnswerRecord record) => record.Type == RecordType.Srv
            ? record.LeadingTo(addresses.GetValueOrDefault(Convert.ToHexString(record.Body.AsSpan(record.TargetAt)), []))
            : record;
    }

    private static List<AnswerRecord> ReadSection(ReadOnlySpan<byte> message, int countAt, ref int at, TimeSpan age)
    {
        var records = new List<AnswerRecord>();
        for (var left = BinaryPrimitives.ReadUInt16BigEndian(message[countAt..]); left > 0; left--)
        {
            if (!RecordReader.TryRead(message, at, out var record))
                break;

            if (DomainName.Expand(message, at) is { } owner && DataOf(message, record) is { } data)
                records.Add(AnswerRecord.Foreign(record.Type, owner, data, (uint)Math.Max(record.Ttl - age.TotalSeconds, 0)));
            at = record.End;
        }

        return records;
    }

    /// <returns>The data with its name written out; null for a type that describes no instance.</returns>
    private static byte[]? DataOf(ReadOnlySpan<byte> message, RecordReader.Record record)
    {
        var data = message[record.DataAt..record.End];
        return record.Type switch
        {
            RecordType.A or RecordType.Aaaa or RecordType.Txt => data.ToArray(),
            RecordType.Cname or RecordType.Ptr or RecordType.Ns => DomainName.Expand(message, record.DataAt),
            RecordType.Srv when data.Length > SrvTargetAt && DomainName.Expand(message, record.DataAt + SrvTargetAt) is { } target =>
                [.. data[..SrvTargetAt], .. target],
            _ => null,
        };
    }
}
