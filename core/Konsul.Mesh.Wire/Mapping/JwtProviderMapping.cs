using System.Text;
using Konsul.Mesh.Model.ConfigEntries;

namespace Konsul.Mesh.Wire.Mapping;

/// <summary>Maps JWT providers, which are sent as serialized config entries.</summary>
internal static class JwtProviderMapping
{
    /// <summary>Any audience is sent as none, which proxies of every release understand.</summary>
    public static IEnumerable<string> ToWire(IEnumerable<JwtProvider> providers) =>
        providers.Select(p => Encoding.UTF8.GetString(ConfigEntryWriter.ToBytes(p with { Audiences = p.RequiredAudiences() })));

    public static IReadOnlyList<JwtProvider> Read(ResourceFields fields, IEnumerable<string> wire)
    {
        var providers = new List<JwtProvider>();
        foreach (var text in wire)
        {
            try
            {
                if (ConfigEntryReader.Read(Encoding.UTF8.GetBytes(text)) is JwtProvider provider)
                {
                    providers.Add(provider);
                    continue;
                }

                fields.Fail("JWT provider", "has the wrong config entry kind");
            }
            catch (ConfigEntryException e)
            {
                fields.Fail("JWT provider", $"is invalid: {e.Message}");
            }
        }

        return providers;
    }
}
