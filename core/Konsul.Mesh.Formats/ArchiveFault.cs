namespace Konsul.Mesh.Formats;

/// <summary>The reason for rejecting a snapshot archive.</summary>
public enum ArchiveFault
{
    UnexpectedEntry,
    MissingEntry,
    ChecksumMismatch,
    HeaderTooLarge,
    EntryTooLarge,
    StateTooLarge,
}
