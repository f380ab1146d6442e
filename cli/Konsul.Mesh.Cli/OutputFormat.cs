namespace Konsul.Mesh.Cli;

internal enum OutputFormat
{
    Table,
    Wide,
    Json,
    Yaml,
    Name,
}

internal static class OutputFormats
{
    public static bool IsFormat(string text) => Find(text) is not null;

    public static OutputFormat Parse(string text) => Find(text)
        ?? throw new CliException(CliExit.Usage, $"--output must be one of table, wide, json, yaml, name, got \"{text}\"");

    private static OutputFormat? Find(string text) => text switch
    {
        "table" => OutputFormat.Table,
        "wide" => OutputFormat.Wide,
        "json" => OutputFormat.Json,
        "yaml" => OutputFormat.Yaml,
        "name" => OutputFormat.Name,
        _ => null,
    };
}
