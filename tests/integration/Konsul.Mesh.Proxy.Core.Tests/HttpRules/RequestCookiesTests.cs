using Konsul.Mesh.Proxy.Core.HttpRules;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Tests.HttpRules;

public sealed class RequestCookiesTests
{
    [Theory]
    [InlineData("id=1", "1")]
    [InlineData("other=2; id=1", "1")]
    [InlineData("other=2;id=\"1\" ; id=3", "1,3")]
    [InlineData("myid=1; ID=2; id", "")]
    [InlineData("id=; id=a=b", ",a=b")]
    public void Of_AName_FindsItsValuesInTheirOrder(string line, string values) =>
        Assert.Equal(values, string.Join(',', RequestCookies.Of(line, "id")));

    /// <summary>The session was lost where a client sent its cookies in several fields.</summary>
    [Fact]
    public void Take_OfSeveralFields_FindsItAndLeavesTheOthers()
    {
        IHeaderDictionary headers = new HeaderDictionary { ["Cookie"] = new(["a=1; id=7", "b=2", "id=8"]) };

        Assert.Equal("7", RequestCookies.Take(headers, "id"));
        Assert.Equal("a=1; b=2", headers.Cookie);
        Assert.Null(RequestCookies.Take(headers, "id"));
        Assert.Equal("1", RequestCookies.Take(new HeaderDictionary { ["Cookie"] = "id=1" }, "id"));
    }

    [Fact]
    public void Take_OfTheOnlyOne_LeavesNoField()
    {
        var headers = new HeaderDictionary { ["Cookie"] = "id=1" };
        RequestCookies.Take(headers, "id");

        Assert.Empty(headers);
    }
}
