using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Resilience;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Tests.Resilience;

public sealed class RetryRulesTests
{
    [Theory]
    [InlineData("GET", null, null, "Safe")]
    [InlineData("DELETE", null, null, "Idempotent")]
    [InlineData("POST", null, null, "Never")]
    [InlineData("BREW", null, null, "Never")]
    [InlineData("POST", "application/grpc+proto", null, "Grpc")]
    [InlineData("POST", "application/grpc-web", null, "Never")]
    [InlineData("POST", null, "k", "Idempotent")]
    public void Of_Request_ClassifiesIdempotency(string method, string? type, string? key, string expected)
    {
        var request = new DefaultHttpContext().Request;
        (request.Method, request.ContentType) = (method, type);
        request.Headers["Idempotency-Key"] = key;

        var headers = new HeaderDictionaryEditor(request.Headers);
        Assert.Equal(expected, RetryRules.Of(method, headers, HeaderRules.IsGrpc(request.Headers)).ToString());
    }

    /// <summary>No rule lets a POST go twice that may have been acted on.</summary>
    [Theory]
    [InlineData("", "Safe")]
    [InlineData("reset", "Safe Idempotent")]
    [InlineData("5xx", "Safe Idempotent")]
    [InlineData("unavailable", "Safe Grpc")]
    [InlineData("5xx gateway-error reset retriable-4xx connect-failure refused-stream", "Safe Idempotent")]
    public void Allow_BrokenConnection_DependsOnMethodAndRule(string on, string expected)
    {
        var rules = Rules(on);

        Assert.Equal(expected, Those(r => rules.Allow(AttemptOutcome.Reset, r)));
        Assert.Equal("Safe Idempotent Grpc Never", Those(r => rules.Allow(AttemptOutcome.Unsent, r)));
        Assert.Equal("Safe Idempotent Grpc Never", Those(r => rules.Allow(AttemptOutcome.Unprocessed, r)));
        Assert.Equal("", Those(r => rules.Allow(AttemptOutcome.Final, r)));
    }

    [Theory]
    [InlineData("", 503, "")]
    [InlineData("5xx", 503, "Safe Idempotent")]
    [InlineData("gateway-error", 500, "")]
    [InlineData("gateway-error", 502, "Safe Idempotent")]
    [InlineData("retriable-4xx", 409, "Safe Idempotent")]
    public void Judge_Status_DependsOnTheRule(string on, int status, string expected)
    {
        Assert.Equal(expected, Those(r => Rules(on).Classify(status, null, null, r) == AttemptOutcome.RetriableResponse));
    }

    [Theory]
    [InlineData("UF", "Safe Idempotent Grpc Never")]
    [InlineData("UO", "Safe Idempotent Grpc Never")]
    [InlineData("OM", "Safe Idempotent Grpc Never")]
    [InlineData("UC", "Safe")]
    [InlineData("INT", "")]
    [InlineData("UT", "")]
    public void Judge_WhatThePeersSidecarSays_DecidesWithoutARule(string flag, string expected)
    {
        Assert.Equal(expected, Those(r => Rules("").Classify(503, flag, null, r) != AttemptOutcome.Final));
    }

    [Fact]
    public void Budget_IsAFifthOfActiveRequests_ButNeverBelowThree()
    {
        var budget = new RetryBudget();
        Assert.Equal(3, Take(budget, activeRequests: 0));
        Assert.Equal(17, Take(budget, activeRequests: 100));
        budget.Return();
        Assert.Equal(1, Take(budget, activeRequests: 100));
    }

    [Fact]
    public void BackOff_DoublesItsBoundUpToAQuarterOfASecond()
    {
        Assert.Equal([25, 50, 100, 200, 250, 250], Enumerable.Range(1, 6).Select(n => BackOff.Before(n, 1).TotalMilliseconds));
        Assert.Equal(TimeSpan.Zero, BackOff.Before(100, 0));
    }

    private static RetryRules Rules(string on) =>
        RetryRules.Of(new RetryPolicy { On = [.. on.Split(' ', StringSplitOptions.RemoveEmptyEntries)] });

    private static string Those(Func<Idempotency, bool> which) => string.Join(
        ' ', new[] { Idempotency.Safe, Idempotency.Idempotent, Idempotency.Grpc, Idempotency.Never }.Where(which));

    private static int Take(RetryBudget budget, int activeRequests)
    {
        var taken = 0;
        while (budget.TryTake(activeRequests))
        {
            taken++;
        }

        return taken;
    }
}
