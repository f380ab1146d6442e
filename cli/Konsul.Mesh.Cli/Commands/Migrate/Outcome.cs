namespace Konsul.Mesh.Cli.Commands.Migrate;

/// <summary>What happened to one object, or would in a dry run. The last two mean that it was not copied.</summary>
internal enum Outcome
{
    Unchanged,
    Created,
    Updated,
    Conflict,
    Skipped,
}
