namespace Konsul.Mesh.Server.Tests.Features.ConfigEntries;

/// <summary>A resolver and a splitter that name the same subset, so that neither can change it alone. Quotes are single.</summary>
internal static class SubsetRelease
{
    public static string Resolver(string subset, string service = "api") =>
        $"{{'Kind':'service-resolver','Name':'{service}','Subsets':{{'{subset}':{{}}}}}}";

    public static string Splitter(string subset, string service = "api") =>
        $"{{'Kind':'service-splitter','Name':'{service}','Splits':[{{'Weight':100,'ServiceSubset':'{subset}'}}]}}";

    public static string Entries(string subset, string service = "api") =>
        $"'Entries':[{Splitter(subset, service)},{Resolver(subset, service)}]";
}
