using System.Net;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Keys;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;
using static Konsul.Mesh.Server.Tests.Features.Keys.KeyTesting;

namespace Konsul.Mesh.Server.Tests.Features.Keys;

public sealed class KeyRotationTests : IDisposable
{
    private readonly string _directory = TestServer.NewDirectory();

    private string KekFile => _directory + ".kek";

    public void Dispose() => Directory.Delete(Path.GetDirectoryName(_directory)!, recursive: true);

    [Fact]
    public async Task Decrypt_ModifiedValueOrOtherContext_Fails()
    {
        await using var server = await TestServer.StartAsync();
        var value = await server.EncryptAsync("secret");

        Assert.Equal("", server.Decrypt(await server.EncryptAsync("")));
        Assert.NotEqual(value, await server.EncryptAsync("secret"));
        Assert.Equal(500, Assert.Throws<ApiException>(() => server.Server.Cipher.Decrypt(value, "other")).Status);
        for (var i = 0; i < value.Length; i++)
        {
            byte[] modified = [.. value[..i], (byte)~value[i], .. value[(i + 1)..]];
            Assert.Equal(i is > 0 and <= WrappedDataKey.IdSize ? 503 : 500, Assert.Throws<ApiException>(() => server.Decrypt(modified))
                .Status);
            Assert.Throws<ApiException>(() => server.Decrypt(value[..i]));
        }
    }

    [Fact]
    public async Task Start_CrashedBeforeTheKeyFileWasUpdated_FindsTheKeyInTheKeyring()
    {
        byte[] value;
        string before, id;
        await using (var server = await TestServer.StartAsync(directory: _directory))
        {
            (value, before) = (await server.EncryptAsync("secret"), await File.ReadAllTextAsync(KekFile));
            id = await server.RotateAsync();
        }

        await File.WriteAllTextAsync(KekFile, before);
        await using var again = await TestServer.StartAsync(directory: _directory);

        Assert.Equal("secret", again.Decrypt(value));
        await Eventually.HoldsAsync(
            "the key file has the new key", async () => KeyEncryptionKey.Parse(await File.ReadAllTextAsync(KekFile)).Single().Id == id);
        Assert.Contains(before, await File.ReadAllTextAsync(KekFile + ".keyring"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Restore_SnapshotOfAnotherKey_IsRefusedUntilTheKeyIsAdded()
    {
        await using var source = await TestServer.StartAsync();
        var (theirs, snapshot) = (await source.EncryptAsync("theirs"), await source.SnapshotAsync());
        byte[] ours;
        string ownKey;
        await using (var server = await TestServer.StartAsync(directory: _directory))
        {
            (ours, ownKey) = (await server.EncryptAsync("ours"), await File.ReadAllTextAsync(KekFile));
            await server.MustPutAsync("/v1/kv/kept", "x");

            var (status, text) = await server.RestoreAsync(snapshot);

            Assert.Equal(HttpStatusCode.BadRequest, status);
            Assert.Contains($"key-encryption key {await source.KeyIdAsync()} that node-1 does not have", text, StringComparison.Ordinal);
            Assert.Equal("x", (await server.GetAsync("/v1/kv/kept?raw")).Text);
            await File.AppendAllTextAsync(KekFile, await File.ReadAllTextAsync(source.KeyFile()));
            Assert.Equal((HttpStatusCode.OK, ""), await server.RestoreAsync(snapshot));
        }

        await File.WriteAllTextAsync(KekFile, ownKey);
        await using var again = await TestServer.StartAsync(directory: _directory);

        Assert.Equal(("theirs", "ours"), (again.Decrypt(theirs), again.Decrypt(ours)));
        Assert.Equal(source.Server.State.Ca!.Active.Id, again.Server.State.Ca!.Active.Id);
    }

    [Fact]
    public async Task Restore_KeyFileReplacedWithTheSnapshots_SurvivesARestart()
    {
        await using var source = await TestServer.StartAsync();
        var (value, snapshot) = (await source.EncryptAsync("secret"), await source.SnapshotAsync());
        await using (var server = await TestServer.StartAsync(directory: _directory))
        {
            File.Copy(source.KeyFile(), KekFile, overwrite: true);
            Assert.Equal((HttpStatusCode.OK, ""), await server.RestoreAsync(snapshot));
        }

        await using var again = await TestServer.StartAsync(directory: _directory);

        Assert.Equal("secret", again.Decrypt(value));
    }

    [Fact]
    public async Task Rotate_InASecondaryDatacenter_ResealsEveryOwnRoot()
    {
        await using var primary = await TestServer.StartAsync();
        await using var server = await TestServer.StartAsync(change: s => TwoDatacenters.SecondaryOf(primary, s));
        var value = await server.EncryptAsync("secret");
        await server.MustPutAsync("/v1/connect/ca/rotation");

        var id = await server.RotateAsync();

        var key = KeyEncryptionKey.Parse(await File.ReadAllTextAsync(server.KeyFile() + ".keyring")).Single(k => k.Id == id);
        var own = server.Server.State.Ca!.Roots.Where(r => r.Datacenter is null);
        Assert.Equal([true, true], own.Select(r => Mesh.Ca.SealedRoot.IsSealedWith(r.Certificate, r.SealedKey, key.Bytes)));
        Assert.Equal("secret", server.Decrypt(value));
        Assert.NotEqual(id, await primary.KeyIdAsync());
    }

    [Fact]
    public async Task Start_CommandGeneratesKeys_IsRefused()
    {
        var command = new KekCommandSettings(["sh", "-c", "head -c 32 /dev/urandom | base64"], TimeSpan.FromMinutes(1));

        var refusal = await Assert.ThrowsAsync<StartupException>(
            () => TestServer.StartAsync(directory: _directory, change: s => s with { KekCommand = command }));

        Assert.Contains("must print the same key every time", refusal.Message, StringComparison.Ordinal);
    }
}
