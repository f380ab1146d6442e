using System.Globalization;
using System.Text;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Cli.Api;

/// <summary>
/// The tokens that <c>konsulctl login</c> keeps: one private file for each server address, which holds nothing but the secret ID. A token
/// is sent only to the addresses for which it was saved.
/// </summary>
/// <param name="addresses">The servers of one datacenter.</param>
internal sealed class SavedTokens(IReadOnlyList<Uri> addresses, CliEnvironment environment)
{
    /// <summary>Null if the user has no home directory.</summary>
    private readonly string? _folder = StateFolder(environment) is { } state ? Path.Combine(state, "konsul", "tokens") : null;

    /// <param name="datacenter">The one that requests name, if any. Without a login for it, the one for the servers' own applies.</param>
    /// <returns>Null unless every address has the same token, because a request may go to any of them.</returns>
    public string? Find(string? datacenter)
    {
        var tokens = addresses.Select(address => FileInUse(address, datacenter) is { } file ? Read(file) : null);
        return tokens.Distinct().ToList() is [var token] ? token : null;
    }

    /// <summary>Fails before a login starts, and not after the person has gone through it.</summary>
    /// <exception cref="CliException">No token could be saved.</exception>
    public void RequireWritable() => Writing(() =>
    {
        PrivateFiles.CreateDirectory(_folder!);
        var probe = Path.Combine(_folder!, Path.GetRandomFileName());
        PrivateFiles.Create(probe).Dispose();
        File.Delete(probe);
    });

    /// <returns>The file of the first address.</returns>
    /// <exception cref="CliException">A file cannot be written.</exception>
    public string Save(string token, string? datacenter)
    {
        foreach (var address in addresses)
            Writing(() => PrivateFiles.Replace(FileOf(address, datacenter), file => file.Write(Encoding.UTF8.GetBytes(token + "\n"))));
        return FileOf(addresses[0], datacenter);
    }

    /// <summary>The files from which <see cref="Find"/> reads.</summary>
    public IReadOnlyList<string> FilesInUse(string? datacenter) =>
        [.. addresses.Select(address => FileInUse(address, datacenter)).OfType<string>()];

    /// <summary>Deletes these files, and the copies of them that a login with more addresses made.</summary>
    /// <exception cref="CliException">A file cannot be deleted.</exception>
    public void Remove(IReadOnlyList<string> files) => Writing(() =>
    {
        var tokens = files.Select(File.ReadAllText).ToHashSet(StringComparer.Ordinal);
        foreach (var file in Directory.GetFiles(_folder!).Where(file => tokens.Contains(File.ReadAllText(file))))
            PrivateFiles.Delete(file);
    });

    private static string? Read(string file)
    {
        try
        {
            return Settings.TokenOf(null, file);
        }
        catch (CliException e) when (e.Code == CliExit.Usage)
        {
            throw new CliException(CliExit.BadFile, $"the saved token in {file} is damaged; run `konsulctl login`");
        }
    }

    /// <summary>Not the configuration folder, which people copy between machines and put into Git.</summary>
    private static string? StateFolder(CliEnvironment environment)
    {
        if (environment.Variable("XDG_STATE_HOME") is { } chosen && Path.IsPathRooted(chosen))
            return chosen;
        if (!Platform.IsUnix)
            return environment.Variable("LOCALAPPDATA");
        return environment.Variable("HOME") is { } home ? Path.Combine(home, ".local", "state") : null;
    }

    private string? FileInUse(Uri address, string? datacenter) =>
        _folder is null ? null : new[] { FileOf(address, datacenter), FileOf(address, null) }.FirstOrDefault(File.Exists);

    private string FileOf(Uri address, string? datacenter)
    {
        var host = Uri.EscapeDataString(address.IdnHost);
        var server = string.Create(CultureInfo.InvariantCulture, $"{address.Scheme}-{host}-{address.Port}");
        return Path.Combine(_folder!, datacenter is null ? server : $"{server}@{Uri.EscapeDataString(datacenter)}");
    }

    private void Writing(Action write)
    {
        const string Advice = "set XDG_STATE_HOME to a folder of your own";
        if (_folder is null)
            throw new CliException(CliExit.BadFile, $"there is no home directory in which to keep a token; {Advice}");
        try
        {
            write();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CliException(CliExit.BadFile, $"cannot write to {_folder}: {e.Message.TrimEnd('.')}; {Advice}");
        }
    }
}
