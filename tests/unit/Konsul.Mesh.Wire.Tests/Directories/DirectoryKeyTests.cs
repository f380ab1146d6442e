using System.Net;
using Konsul.Mesh.Wire.Directories;

namespace Konsul.Mesh.Wire.Tests.Directories;

public sealed class DirectoryKeyTests
{
    /// <summary>Servers and proxies of different releases must agree. These are FNV-1a's published test vectors.</summary>
    [Fact]
    public void Of_NameOrAddress_IsFnv1a()
    {
        Assert.Equal(0xbf9cf968, DirectoryKey.Of("foobar"));
        Assert.Equal(0x3f5076efU, DirectoryKey.Of(new IPAddress("foob"u8)));
    }
}
