using Konsul.Mesh.Api.Errors;

namespace Konsul.Mesh.Server.Features.Database;

/// <summary>Creates and drops users over one connection to a database. Every failure is an <see cref="ApiException"/>.</summary>
internal interface IDatabaseSession : IAsyncDisposable
{
    bool IsOpen { get; }

    /// <summary>The database's clock.</summary>
    Task<DateTimeOffset> GetTimeAsync();

    /// <summary>Names something that the managing user needs and lacks; null if there is nothing.</summary>
    Task<string?> FindMissingPrivilegeAsync();

    /// <summary>Says what will not work with the managing user's privileges, short of issuing and dropping; null if all will.</summary>
    Task<string?> FindWarningAsync();

    Task CreateAsync(Lease lease, string password);

    /// <summary>Ends the user's sessions and drops it. Does nothing if the user does not exist.</summary>
    /// <returns>What an operator has to finish or repair; null if there is nothing.</returns>
    Task<string?> DropAsync(Lease lease);
}
