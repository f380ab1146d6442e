using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Contracts.Errors;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.ConfigEntries;

namespace Konsul.Mesh.Cli.Commands.Migrate;

/// <summary>
/// The two clusters of one run. The source only ever gets GET requests. A request that either side rejects ends up in the report;
/// an unreachable server or a timeout ends the run.
/// </summary>
internal sealed class Migration(Invocation run, HttpApi source, bool dryRun, bool overwrite)
{
    public HttpApi Source => source;

    public HttpApi Target => run.Api;

    public Uri TargetAddress => run.Settings.Addresses[0];

    public DateTimeOffset Now => run.Environment.Time.GetUtcNow();

    public MigrationReport Report { get; } = new(dryRun);

    /// <summary>ACLs may hide objects from the source token without Consul saying so.</summary>
    public bool MayFilterSilently { get; set; }

    /// <summary>Consul is known to deny the calls that match no intention.</summary>
    public bool DeniesByDefault { get; set; }

    /// <summary>The source is Consul Enterprise.</summary>
    public bool HasNamespaces { get; set; }

    /// <summary>Whether --namespace names another than the default one.</summary>
    public bool TargetsNamespace => !NamespacedKey.IsDefault(run.Settings.Namespace ?? "");

    /// <summary>The path that lists the config entries of a kind in every namespace that the source can have.</summary>
    public string EntriesPath(string kind) => $"/v1/config/{kind}{(HasNamespaces && ConfigEntryReader.IsNamespaced(kind) ? "?ns=*" : "")}";

    /// <summary>Has no size limit, and restarts the timeout whenever data arrives.</summary>
    public async Task<(ApiResponse? Response, CliException? Refusal)> GetAsync(HttpApi api, string path)
    {
        try
        {
            run.Progress();
            using var body = new MemoryStream();
            var response = await api.DownloadAsync(path, body, run.Progress, run.Cancellation);
            return (response with { Body = body.ToArray() }, null);
        }
        catch (CliException e) when (IsRejection(e))
        {
            return (null, e);
        }
    }

    /// <summary>For optional endpoints: null unless the request succeeds.</summary>
    public async Task<JsonNode?> ProbeAsync(HttpApi api, string path) =>
        await GetAsync(api, path) is ({ IsFound: true } response, _) ? response.Json() : null;

    /// <summary>Lists objects at the source, and reports it if the list fails or is incomplete.</summary>
    public async Task<(List<JsonObject> Items, bool Complete)> ListSourceAsync(string kind, string path)
    {
        var (response, refusal) = await GetAsync(source, path);
        if (response is null)
        {
            // The feature is disabled, or newer than this Consul.
            var absent = refusal!.Error.Code is ApiErrorCode.AclDisabled or ApiErrorCode.UnknownConfigKind;
            if (!absent)
            {
                Report.Skip(kind, "(all)", $"Consul refused the listing: {refusal.Message}");
            }

            return ([], absent);
        }

        var filtered = response.IsFiltered;
        if (filtered)
        {
            Report.Skip(kind, "(hidden)", "the source token's ACLs filtered the listing; use a management token");
        }

        return (Items(response), !filtered);
    }

    /// <summary>Lists objects at the target. If that fails, nothing can be compared: it is reported, and the result is null.</summary>
    public async Task<List<JsonObject>?> ListTargetAsync(string kind, string path)
    {
        var (response, refusal) = await GetAsync(Target, path);
        if (response is null)
        {
            Report.Skip(kind, "(all)", $"the target refused the listing: {refusal!.Message}");
        }

        if (response is { IsFiltered: true })
        {
            Report.Warn($"the target's ACLs filtered the listing of each {kind}, so one that is reported as new may exist there");
        }

        return response is null ? null : Items(response);
    }

    /// <summary>Whether an object that exists at the target is to be written. If not, its outcome is reported.</summary>
    /// <param name="difference">Describes the difference; null if there is none.</param>
    public bool ShouldReplace(string kind, string name, string? difference)
    {
        if (difference is null)
        {
            Report.Add(kind, name, Outcome.Unchanged);
        }
        else if (!overwrite)
        {
            Report.Add(kind, name, Outcome.Conflict, $"the target differs in {difference}; --overwrite replaces it");
        }

        return difference is not null && overwrite;
    }

    /// <returns>Null if the target accepted it or this is a dry run, else the reason.</returns>
    public async Task<string?> PutAsync(string path, byte[] body)
    {
        if (dryRun)
        {
            return null;
        }

        try
        {
            run.Progress();
            var response = await Target.PutAsync(path, body, run.Cancellation);
            return !response.IsFound ? "the target responded with status 404"
                : response.Text == "false" ? "it was modified concurrently at the target; run the command again"
                : null;
        }
        catch (CliException e) when (IsRejection(e))
        {
            return $"the target refused it: {e.Message}";
        }
    }

    /// <summary>In a dry run, asks the target about an ACL record. A target of 0.5.0 cannot tell, and responds with 404.</summary>
    /// <returns>Why a real run would fail to write it; otherwise null.</returns>
    public async Task<string?> PredictRefusalAsync(string kind, byte[] record)
    {
        if (!dryRun)
        {
            return null;
        }

        try
        {
            run.Progress();
            await Target.PostAsync($"/v1/acl/validate/{kind}", record, run.Cancellation);
            return null;
        }
        catch (CliException e) when (IsRejection(e))
        {
            return $"the target would refuse it: {e.Message}";
        }
    }

    /// <summary>Writes one object and reports the outcome.</summary>
    public async Task<bool> WriteAsync(string kind, string name, bool exists, string path, byte[] body)
    {
        var error = await PutAsync(path, body);
        Report.Add(kind, name, error is not null ? Outcome.Skipped : exists ? Outcome.Updated : Outcome.Created, error ?? "");
        return error is null;
    }

    private static List<JsonObject> Items(ApiResponse response) => response.IsFound ? [.. response.Array().OfType<JsonObject>()] : [];

    private static bool IsRejection(CliException e) => e.Code is CliExit.Failed or CliExit.PermissionDenied;
}
