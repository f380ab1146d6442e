using System.Text;
using Konsul.Mesh.Model.ConfigEntries;

namespace Konsul.Mesh.Server.Tests.Features.Rollouts;

public sealed class RemovedCredentialTests
{
    [Theory]
    [InlineData("'Destination':{'RequestHeaders':{'Set':{'X-Api-Key':'VALUE'}}}")]
    [InlineData("'Destination':{'RequestHeaders':{'Add':{'X-Upstream':'https://bob:VALUE@a.test'}}}")]
    [InlineData("'Match':{'HTTP':{'Header':[{'Name':'Authorization','Exact':'VALUE'}]}}")]
    [InlineData("'Match':{'HTTP':{'QueryParam':[{'Name':'key','Exact':'VALUE'}]}}")]
    public void Hide_RemovedCredentials_GetDifferentMasks_AndTheCurrentOneStays(string route)
    {
        var removed = new RemovedCredentials(Router("hunter3"));

        var (first, second, current) = (Shown("hunter1"), Shown("hunter2"), Shown("hunter3"));

        Assert.DoesNotContain("hunter", first + second);
        Assert.NotEqual(first, second);
        Assert.Contains("hunter3", current);

        string Shown(string credential) => removed.Hide(Router(credential))!.ToJsonString();

        ConfigEntry Router(string credential)
        {
            var json = "{'Kind':'service-router','Name':'api','Routes':[{" + route.Replace("VALUE", credential) + "}]}";
            return ConfigEntryReader.Read(Encoding.UTF8.GetBytes(json.Replace('\'', '"')));
        }
    }
}
