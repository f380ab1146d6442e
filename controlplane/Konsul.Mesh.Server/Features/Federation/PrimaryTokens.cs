using System.Net;
using System.Text.Json;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Net;
using Konsul.Mesh.Server.Authorization;
using Konsul.Mesh.State.Acl;
using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>
/// Asks the primary datacenter about tokens that a secondary lacks. One question is under way at a time, and the secrets that come up
/// meanwhile share the next, so a flood of wrong tokens costs the primary one request for each round trip. Thread-safe.
/// </summary>
internal sealed class PrimaryTokens(ReplicatedState state, DatacenterLinks links, TimeProvider time) : IPrimaryTokens
{
    /// <summary>Takes a JSON array of secrets, and returns those of tokens that are replicated.</summary>
    public const string Path = "/v1/internal/federation/tokens";

    public const int MaxBody = 1 << 20;

    /// <summary>Leaves room for one more secret of a header's size, and for JSON's escapes of six bytes.</summary>
    private const int MaxCharactersPerQuestion = MaxBody / 8;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    private readonly Lock _lock = new();
    private Question? _gathering;
    private Task<string[]> _lastAnswer = Task.FromResult<string[]>([]);

    public async Task WaitForAsync(string secret, CancellationToken cancellation)
    {
        if (links.PrimaryName is not { } primary)
            return;
        if (links.Directory.Find(primary) is not { MayBeReachable: true })
            throw Unanswered(primary);
        var replicated = await AskSoonAsync(primary, secret).WaitAsync(cancellation);
        if (replicated.Contains(secret))
            await WaitForReplicationAsync(primary, secret, cancellation);
    }

    private static ApiException Unanswered(string primary) =>
        ApiException.DatacenterUnreachable($"the ACL token is not known here, and {primary} cannot be asked whether it exists");

    private Task<string[]> AskSoonAsync(string primary, string secret)
    {
        lock (_lock)
        {
            if (_gathering is not { Characters: < MaxCharactersPerQuestion })
            {
                _gathering = new Question();
                _lastAnswer = AskAfterAsync(_lastAnswer, primary, _gathering);
            }

            _gathering.Add(secret);
            return _lastAnswer;
        }
    }

    private async Task<string[]> AskAfterAsync(Task previous, string primary, Question question)
    {
        using var deadline = new Deadline(Timeout, time, CancellationToken.None);
        await previous.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        lock (_lock)
            _gathering = _gathering == question ? null : _gathering;
        try
        {
            return await AskAsync(primary, [.. question.Secrets], deadline.Token);
        }
        catch (Exception e) when (e is ApiException or HttpRequestException or IOException or JsonException or OperationCanceledException)
        {
            throw Unanswered(primary);
        }
    }

    private async Task<string[]> AskAsync(string primary, string[] secrets, CancellationToken cancellation)
    {
        var body = JsonSerializer.SerializeToUtf8Bytes(secrets, FederationJson.Default.StringArray);
        using var answer = await links.Client.SendAsync(
            primary, server => new(HttpMethod.Post, $"https://{server}{Path}") { Content = new ByteArrayContent(body) }, cancellation);

        // A primary of 0.5.0 lacks the route. All that can be known then is whether replication keeps up.
        var keepsUp = links.Replication.Progress is { HasSynced: true } && links.Replication.Lag == TimeSpan.Zero;
        if (answer.StatusCode == HttpStatusCode.NotFound && keepsUp)
            return [];
        return JsonSerializer.Deserialize(await DatacenterClient.ReadAsync(answer, cancellation), FederationJson.Default.StringArray) ?? [];
    }

    private async Task WaitForReplicationAsync(string primary, string secret, CancellationToken cancellation)
    {
        using var deadline = new Deadline(Timeout, time, cancellation);
        try
        {
            while (true)
            {
                using var watch = state.Watch(Topic.AclSecret(secret));
                if (state.View.Acl.TokenBySecret(secret) is not null)
                    return;
                await watch.Fired.WaitAsync(deadline.Token);
            }
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw ApiException.DatacenterUnreachable($"the ACL token has not been replicated from {primary} yet");
        }
    }

    private sealed class Question
    {
        public HashSet<string> Secrets { get; } = [];

        public int Characters { get; private set; }

        public void Add(string secret) => Characters += Secrets.Add(secret) ? secret.Length + 1 : 0;
    }
}
