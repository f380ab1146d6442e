using System.Text;
using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Passwords;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Settings.Tests.Edge;

/// <summary>Files and hashes as Apache's htpasswd and OpenSSL write them.</summary>
public sealed class PasswordHashTests
{
    private const string Sha1 = "{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ=";

    /// <summary>The lengths straddle the digests' sizes, and bcrypt's limit of 72 bytes.</summary>
    private static readonly string[] Passwords =
        ["a", "pa:ss wörd€", .. new[] { 15, 16, 17, 32, 33, 64, 65, 72, 73, 200 }.Select(length => "p" + new string('x', length - 1))];

    [Theory]
    [InlineData("htpasswd", "-niB user")]
    [InlineData("htpasswd", "-nim user")]
    [InlineData("htpasswd", "-nis user")]
    [InlineData("htpasswd", "-ni2 user")]
    [InlineData("htpasswd", "-ni5 -r 1234 user")]
    [InlineData("openssl", "passwd -stdin -1")]
    [InlineData("openssl", "passwd -stdin -apr1 -salt s")]
    [InlineData("openssl", "passwd -stdin -6")]
    public async Task Hash_OfAnotherProgram_AcceptsOnlyItsPassword(string tool, string arguments)
    {
        var program = Programs.Find(tool);
        Assert.SkipWhen(program is null, $"{tool} is not installed");
        foreach (var password in Passwords)
        {
            await using var process = ProgramProcess.Start(tool, program, arguments.Split(' '), input: password + "\n");
            Assert.Equal(0, await process.WaitForExitAsync());
            var file = new PasswordFile(tool == "openssl" ? $"user:{process.StandardOutput}" : process.StandardOutput);

            Assert.Null(file.Problem);
            Assert.True(PasswordHashes.Verify(Encoding.UTF8.GetBytes(password), file.Hashes["user"]), password);
            Assert.False(PasswordHashes.Verify(Encoding.UTF8.GetBytes("X" + password[1..]), file.Hashes["user"]), password);
            Assert.False(PasswordHashes.Verify([], file.Hashes["user"]), password);
        }
    }

    [Theory]
    [InlineData($"\uFEFFa:{Sha1}\r\n\r\n# b:{Sha1}\r\n\uFEFFc : {Sha1} :Carol\rd:{Sha1}", "a c d", null)]
    [InlineData($"a:hunter2\nb:{Sha1}", "b", "line 1 is skipped, because its password is not hashed")]
    [InlineData($"a:{Sha1}\n\nhunter2", "a", "line 3 is skipped, because it is not USER:HASH")]
    [InlineData($"j\uFFFDrg:{Sha1}\nb:{Sha1}:J\uFFFDrg", "b", "line 1 is skipped, because its user name is not UTF-8")]
    [InlineData($"a:{Sha1}\na:{Sha1}", "a", "line 2 is skipped, because an earlier line")]
    [InlineData("a:$2y$31$abcdefghijklmnopqrstuvwxyzabcdefghijklmnopqrstuvwxyza", "", "its bcrypt cost")]
    [InlineData("a:$5$rounds=999999999$salt$abcdefghijklmnopqrstuvwxyzabcdefghijklmnopq", "", "its rounds")]
    [InlineData("\n", "", "it has no users")]
    public void File_KeepsItsUsableLines_AndQuotesNone(string text, string users, string? problem)
    {
        var file = new PasswordFile(text);

        Assert.Equal(users, string.Join(' ', file.Hashes.Keys));
        Assert.Equal(problem is null, file.Problem is null);
        Assert.Contains(problem ?? "", file.Problem ?? "");
        Assert.DoesNotContain("hunter2", file.Problem ?? "");
    }
}
