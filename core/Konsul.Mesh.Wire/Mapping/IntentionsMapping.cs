using Google.Protobuf;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Wire.V1;
using Intention = Konsul.Mesh.Model.Intentions.Intention;

namespace Konsul.Mesh.Wire.Mapping;

public static class IntentionsMapping
{
    public static Intentions ToWire(IEnumerable<Intention> intentions, bool defaultAllow, params IEnumerable<JwtProvider> providers)
    {
        var wire = new Intentions { DefaultAllow = defaultAllow, TokenProviders = { JwtProviderMapping.ToWire(providers) } };
        var byOrigin = intentions.ToLookup(i => PeeredName.IsPeered(i.SourceName));
        wire.PeerIntentions.AddRange(byOrigin[true].Select(Write));
        wire.Intentions_.AddRange(byOrigin[false].Select(Write));
        return wire;
    }

    /// <summary>Returns an error, or null with <paramref name="policy"/> set.</summary>
    public static string? TryRead(string name, ByteString body, out IntentionsResource? policy)
    {
        policy = null;
        var fields = new ResourceFields(ResourceType.Intentions, name);
        if (!fields.TryParse(Intentions.Parser, body, out var wire))
        {
            return fields.Error;
        }

        if (QualifiedName.Check(name) is { } wrong)
        {
            fields.Fail("name", wrong);
        }

        var checks = ExternalCheckMapping.Read(name, wire.Checks);
        wire = checks.Length > 0 ? wire.Checked ?? wire : wire;
        var local = wire.NamespacedIntentions.Count > 0 ? wire.NamespacedIntentions : wire.Intentions_;
        var intentions = local.Concat(wire.PeerIntentions).Select(i => new Intention
        {
            Id = i.Id,
            SourceName = Pattern(fields, $"intention \"{i.Id}\": source", i.Source),
            DestinationName = Pattern(fields, $"intention \"{i.Id}\": destination", i.Destination),
            Action = i.Allow ? IntentionAction.Allow : IntentionAction.Deny,
            Permissions = [.. i.Permissions.Select(PermissionMapping.ToModel)],
        }).ToList();
        var providers = JwtProviderMapping.Read(fields, wire.TokenProviders);
        if (fields.Good)
        {
            var otherwise = wire.DefaultAllow ? IntentionAction.Allow : IntentionAction.Deny;
            try
            {
                var compiled = IntentionPolicy.Compile(name, intentions, otherwise, providers).With(checks);
                policy = new IntentionsResource([.. intentions], otherwise, compiled);
            }
            catch (FormatException e)
            {
                fields.Fail("permissions", $"cannot be compiled: {e.Message}");
            }
        }

        return fields.Error;
    }

    private static V1.Intention Write(Intention intention) => new()
    {
        Id = intention.Id,
        Source = intention.SourceName,
        Destination = intention.DestinationName,
        Allow = intention.Action == IntentionAction.Allow && intention.Permissions.IsEmpty,
        Permissions = { intention.Permissions.Select(PermissionMapping.ToWire) },
    };

    private static string Pattern(ResourceFields fields, string field, string value)
    {
        if (Intention.CheckSource(value) is { } reason)
        {
            fields.Fail(field, reason);
        }

        return value;
    }
}
