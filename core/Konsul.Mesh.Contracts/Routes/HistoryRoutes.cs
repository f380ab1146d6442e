namespace Konsul.Mesh.Contracts.Routes;

/// <summary>The routes that write config entries atomically, list their revisions and roll them back.</summary>
public static class HistoryRoutes
{
    public static readonly MeshRoute Apply = new("POST", "/v1/mesh/apply", "applyEntries")
    {
        Summary = "Writes and deletes config entries atomically, and validates only the result. The status is 409 if a `Cas` does not "
            + "hold, and 413 if the set is too large for one write.",
        Permission = "Each entry needs the permissions of its single write.",
        Parameters =
        [
            new("revision-name", "A name for what this request writes. It has at most 128 characters, and is not a number."),
            new("dry-run", "Makes the same checks, and writes nothing.") { IsFlag = true },
        ],
        Request = MeshJson.Default.ApplyRequest,
        Response = MeshJson.Default.IReadOnlyListAppliedEntry,
    };

    public static readonly MeshRoute History = new("GET", "/v1/mesh/history/{kind}/{name}", "getHistory")
    {
        Summary = "Lists the kept revisions of a config entry in the primary datacenter, newest first.",
        Permission = "The token must be allowed to read the entry.",
        Parameters =
        [
            new("kind", "The kind of the config entry.") { IsRequired = true },
            new("name", "The name of the config entry.") { IsRequired = true },
            new("stale", "Lets a server without a leader respond from its own state.") { IsFlag = true },
            new("consistent", "Makes the read linearizable.") { IsFlag = true },
        ],
        Response = MeshJson.Default.IReadOnlyListEntryRevision,
    };

    public static readonly MeshRoute Changes = new("GET", "/v1/mesh/changes", "listChanges")
    {
        Summary = "Lists the recent revisions of the namespace's config entries in this datacenter, newest first.",
        Permission = "Entries that the token may not read are left out. The parameter `service` needs `service:read`.",
        Parameters =
        [
            new("service", "Lists the changes of any namespace that can affect the calls from or to this service."),
            new("window", "Lists only the changes of this period, such as `15m`."),
            new("limit", "The most revisions to list, from 1 to 5000. The default is 100.")
            {
                IsInteger = true,
            },
            new("stale", "Lets a server without a leader respond from its own state.") { IsFlag = true },
            new("consistent", "Makes the read linearizable.") { IsFlag = true },
        ],
        Response = MeshJson.Default.IReadOnlyListRevisionSummary,
    };

    public static readonly MeshRoute RollBackEntry = new("POST", "/v1/mesh/rollback/{kind}/{name}", "rollBackEntry")
    {
        Summary = "Writes an earlier revision of a config entry again, and returns the newest revision.",
        Permission = "The token must be allowed to read the entry, and to write that revision.",
        Parameters =
        [
            new("kind", "The kind of the config entry.") { IsRequired = true },
            new("name", "The name of the config entry.") { IsRequired = true },
            new("to", "The number or name of the revision to restore. The default is the one before the newest."),
            new("cas", "The number that the newest revision must still have. Otherwise the status is 409.")
            {
                IsInteger = true,
            },
            new("revision-name", "A name for what this request writes. It has at most 128 characters, and is not a number."),
        ],
        Response = MeshJson.Default.EntryRevision,
    };

    public static readonly MeshRoute RollBackRelease = new("POST", "/v1/mesh/release/rollback", "rollBackRelease")
    {
        Summary = "Undoes, in one write, all that one token wrote under a revision name. The status is 409 if an entry has changed since "
            + "or several tokens used the name, and 410 if the revisions are no longer kept.",
        Permission = "The token must be allowed to read and write all entries of the release.",
        Parameters =
        [
            new("name", "The revision name of the release.") { IsRequired = true },
            new("actor", "The accessor ID of the token that wrote the release, if several used its name."),
            new("force", "Rolls back even if this discards later changes to the entries.") { IsFlag = true },
            new("revision-name", "A name for what this request writes. It has at most 128 characters, and is not a number."),
            new("dry-run", "Makes the same checks, and writes nothing.") { IsFlag = true },
        ],
        Response = MeshJson.Default.IReadOnlyListRestoredEntry,
    };
}
