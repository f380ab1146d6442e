using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using System.Text;

namespace Konsul.Mesh.Transport.Paging;

/// <summary>Where a section of the running executable is in memory. The offsets are those of elf(5), for 64 bits.</summary>
[SupportedOSPlatform("linux")]
public sealed partial record ElfSection(nint Address, nint Length)
{
    private const int FileHeaderSize = 64;
    private const int EntryPointAt = 24;
    private const int SectionTableAt = 40;
    private const int SectionCountAt = 60;
    private const int NameSectionAt = 62;

    /// <summary>AT_ENTRY.</summary>
    private const nuint LoadedEntryPoint = 9;

    /// <returns>Null if the executable has no such section.</returns>
    public static ElfSection? Find(string name)
    {
        if (!Environment.Is64BitProcess)
        {
            return null;
        }

        using var file = File.OpenHandle("/proc/self/exe");
        var header = Read(0, FileHeaderSize);
        var tableSize = BitConverter.ToUInt16(header, SectionCountAt) * SectionHeader.TableEntrySize;
        var table = Read(BitConverter.ToInt64(header, SectionTableAt), tableSize);
        var sections = table.Chunk(SectionHeader.TableEntrySize).Select(entry => MemoryMarshal.Read<SectionHeader>(entry)).ToList();
        if (sections.Count == 0)
        {
            return null;
        }

        var nameSection = sections[BitConverter.ToUInt16(header, NameSectionAt)];
        var names = Read(nameSection.FileOffset, (int)nameSection.Size);
        var wanted = Encoding.ASCII.GetBytes($"{name}\0");
        var index = sections.FindIndex(section => names.AsSpan(section.NameOffset).StartsWith(wanted));

        // The loader has moved everything by as much as the entry point.
        var loadBias = GetAuxiliaryValue(LoadedEntryPoint) - (nint)BitConverter.ToInt64(header, EntryPointAt);
        return index < 0 ? null : new ElfSection(loadBias + (nint)sections[index].Address, (nint)sections[index].Size);

        byte[] Read(long offset, int count)
        {
            var bytes = new byte[count];
            return RandomAccess.Read(file, bytes, offset) == count ? bytes : throw new EndOfStreamException();
        }
    }

    [LibraryImport("libc", EntryPoint = "getauxval")]
    private static partial nint GetAuxiliaryValue(nuint type);

    /// <summary>The start of an Elf64_Shdr.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct SectionHeader(int NameOffset, int Type, long Flags, long Address, long FileOffset, long Size)
    {
        public const int TableEntrySize = 64;
    }
}
