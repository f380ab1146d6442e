using Konsul.Mesh.Model.ConfigEntries;

namespace Konsul.Mesh.Model.ConfigFiles;

/// <summary>The order in which to write config entries: a kind comes after the kinds that it depends on.</summary>
public static class EntryOrder
{
    private static readonly string[] Kinds =
    [
        MeshConfig.KindWord, ProxyDefaults.KindWord, ServiceDefaults.KindWord, JwtProvider.KindWord, ServiceResolver.KindWord,
        ServiceSplitter.KindWord, ServiceRouter.KindWord, ServiceIntentions.KindWord,
    ];

    public static int Of(ConfigEntry entry) => Array.IndexOf(Kinds, entry.Kind) is >= 0 and var position ? position : Kinds.Length;
}
