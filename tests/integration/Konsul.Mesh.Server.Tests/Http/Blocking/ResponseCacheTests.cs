using System.Text;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Http.Blocking;
using Konsul.Mesh.Api.Json;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Server.Tests.Http.Blocking;

public sealed class ResponseCacheTests
{
    private static readonly ApiRoute Route = new("/v1/health/service/");
    private readonly ResponseCache _answers = new(maxBytes: 1_000_000);
    private int _written;

    [Fact]
    public void Get_SameQueryAndIndex_IsSerializedOnce()
    {
        var first = Get("web", "passing&index=7&wait=5s", 8);
        var second = Get("web", "index=8&passing", 8);

        Assert.Equal((1, "1"), (_written, second));
        Assert.Equal(first, second);
    }

    [Fact]
    public void Get_OtherIndexOrQuery_IsSerializedAgain()
    {
        Get("web", "", 8);

        Assert.Equal("2", Get("web", "", 9));
        Assert.Equal("3", Get("web", "passing", 9));
        Assert.Equal("4", Get("api", "", 9));
        Assert.Equal("5", Get("web", "tag=a", 9));
        Assert.Equal("2", Get("web", "", 9));
    }

    [Fact]
    public void Get_LargerThanHalfTheCache_IsServedButNotKept()
    {
        var context = Context("web", "");
        var place = _answers.SlotOf(context)!;

        var answer = _answers.Get(context, place, 8, () => SteppedBody.Of(new byte[500_001]));

        Assert.Equal(500_001, answer.ToArray()!.Length);
        Assert.Null(place.Response);
    }

    [Fact]
    public void Get_SortedByDistance_IsNotCached()
    {
        Get("web", "near=x", 8);

        Assert.Equal("2", Get("web", "near=x", 8));
    }

    [Fact]
    public void Get_RefusedWhileWritten_LeavesNothing()
    {
        var context = Context("web", "filter=x");

        Assert.Throws<ApiException>(() => _answers.Get(context, _answers.SlotOf(context), 8, () => throw ApiException.BadRequest("no")));
        Assert.Equal("1", Get("web", "filter=x", 8));
    }

    /// <summary>A query that was blocked while the cache was cleared gets a newly serialized response.</summary>
    [Fact]
    public void Get_EntryEvictedMeanwhile_IsSerializedAgain()
    {
        var context = Context("web", "");
        var place = _answers.SlotOf(context);
        Get("web", "", 8);
        for (var i = 0; i < 5000; i++)
            _answers.SlotOf(Context("other", $"tag={i}"));

        Assert.Equal("2", Get("web", "", 8));
        Assert.Equal("3", Text(_answers.Get(context, place, 8, Write)));
    }

    private string Get(string parameter, string query, ulong index)
    {
        var context = Context(parameter, query);
        return Text(_answers.Get(context, _answers.SlotOf(context), index, Write));
    }

    private SteppedBody Write() => SteppedBody.Of(Encoding.UTF8.GetBytes($"{++_written}"));

    private static string Text(SteppedBody answer) => Encoding.UTF8.GetString(answer.ToArray()!);

    private static ApiContext Context(string parameter, string query) => new(new DefaultHttpContext(), Route, parameter, QueryParameters.Parse(query));
}
