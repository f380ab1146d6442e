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

    /// <param name="datacenter">The one that a request names, if any. Without a login for it, that of the servers' own applies.</param>
    /// <returns>Null if there is none. It may be for only some of the addresses.</returns>
    /// <exception cref="CliException">A file cannot be read, or holds no token.</exception>
    public SavedLogin? Find(string? datacenter) =>
        LoginsIn(datacenter, Read).FirstOrDefault() ?? LoginsIn(datacenter: null, Read).FirstOrDefault();

    /// <summary>The logins at any of the addresses for exactly this datacenter. Damaged files are skipped.</summary>
    public List<SavedLogin> For(string? datacenter) => LoginsIn(datacenter, ReadIfIntact);

    /// <summary>The logins at any of the addresses, for every datacenter. Damaged files are skipped.</summary>
    public List<SavedLogin> All()
    {
        var files = Directory.Exists(_folder) ? Directory.GetFiles(_folder).Select(Path.GetFileName) : [];
        var datacenters = files.Select(name => name!.Split('@') is [_, var datacenter] ? Uri.UnescapeDataString(datacenter) : null);
        return [.. datacenters.Distinct().SelectMany(For)];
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

    /// <summary>Deletes every file that holds the token, also those for other addresses.</summary>
    /// <exception cref="CliException">A file cannot be deleted.</exception>
    public void Remove(SavedLogin login) => Writing(() =>
    {
        foreach (var file in Directory.GetFiles(_folder!).Where(file => ReadIfIntact(file) == login.Token))
            PrivateFiles.Delete(file);
    });

    private static string? ReadIfIntact(string file)
    {
        try
        {
            return Read(file);
        }
        catch (CliException)
        {
            return null;
        }
    }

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

    private List<SavedLogin> LoginsIn(string? datacenter, Func<string, string?> read) => _folder is null ? [] :
    [
        .. from address in addresses
           let file = FileOf(address, datacenter)
           let token = File.Exists(file) ? read(file) : null
           where token is not null
           group address by token into holders
           select new SavedLogin(holders.Key, [.. holders], datacenter),
    ];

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
