using System.Text.Json.Nodes;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.Tests.Text;

public sealed class RedactorTests
{
    [Theory]
    [InlineData("GET http://h:8500/v1/kv/a?dc=x&token=s3cret&raw - 200", "GET http://h:8500/v1/kv/a?dc=x&token=****&raw - 200")]
    [InlineData("?%74OKEN=s3cret", "?%74OKEN=****")]
    [InlineData("/?access_token=a,b;c&client-secret=d&user[password]=e", "/?access_token=****&client-secret=****&user[password]=****")]
    [InlineData("/?key=a&monkey=b&X-Amz-Signature=c", "/?key=****&monkey=b&X-Amz-Signature=****")]
    [InlineData("/login?next=%2Fa%3Ftoken%3Ds3cret&b=1", "/login?next=%2Fa%3Ftoken%3D****&b=1")]
    [InlineData("HTTP GET http://h/?token=s3cret: 200 OK", "HTTP GET http://h/?token=****: 200 OK")]
    [InlineData("not \"rediss://user:s3cret@h:6380/2\"", "not \"rediss://****@h:6380/2\"")]
    [InlineData("redis://:a@b@h1,redis://s3cret@[::1]:1", "redis://****@h1,redis://****@[::1]:1")]
    [InlineData("https://root:a/b?c#d@etcd:2379", "https://****@etcd:2379")]
    [InlineData("not \"root:s3cret@etcd:2379\"", "not \"****@etcd:2379\"")]
    [InlineData("h:6379,password=a&b,ssl=true", "h:6379,password=****,ssl=true")]
    [InlineData("Server=h;Pwd='two words';Db=1", "Server=h;Pwd='****';Db=1")]
    [InlineData("unexpected argument \"-token=s3cret\"", "unexpected argument \"-token=****\"")]
    [InlineData("sent Bearer s3cret and Basic dXNlcjpwYXNzd29yZA==", "sent Bearer **** and Basic ****")]
    [InlineData("Invalid header: 'X-Consul-Token : s3cret'\nat Parse", "Invalid header: 'X-Consul-Token : ****\nat Parse")]
    [InlineData("/?t=eyJhbGciOiJFUzI1NiJ9.e30.c2ln&b=1", "/?t=****&b=1")]
    [InlineData("/back?code=s3cret&state=1&zipcode=2", "/back?code=****&state=1&zipcode=2")]
    [InlineData("/?a=1;code=s3,cret&b=1;zipcode=2", "/?a=1;code=****&b=1;zipcode=2")]
    [InlineData("/?next=%2Fcb%3Fcode%3Ds3cret&b=%3Fzipcode%3D2", "/?next=%2Fcb%3Fcode%3D****&b=%3Fzipcode%3D2")]
    [InlineData("/?next=%2fcb%3fa%3d1%26key=s3cret", "/?next=%2fcb%3fa%3d1%26key=****")]
    [InlineData("/?subscription-key=s3cret", "/?subscription-key=****")]
    [InlineData("Ocp-Apim-Subscription-Key: s3cret", "Ocp-Apim-Subscription-Key: ****")]
    [InlineData("ocp-apim-subscription-key: s3cret", "ocp-apim-subscription-key: ****")]
    [InlineData("Private-Token: s3cret", "Private-Token: ****")]
    public void Redact_Credentials_AreMasked(string text, string expected)
    {
        Assert.Equal(expected, Redactor.Redact(text));
        Assert.Equal(expected, Redactor.Redact(expected));
    }

    [Theory]
    [InlineData("")]
    [InlineData("/search?q=a@b.example&token=&page=2&password")]
    [InlineData("http://h:8080/@alice/posts?to=a@b")]
    [InlineData("spiffe://d.konsul/ns/default/dc/dc1/svc/web")]
    [InlineData("invalid token: expired; a bearer token is required")]
    [InlineData("Bearer realm=\"api\" key=a tokens=3")]
    [InlineData("peer \"n1@10.0.0.1:8300\" token=")]
    [InlineData("Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101")]
    [InlineData("exited with code=1; option --redis-password: is empty")]
    [InlineData("Access-Control-Allow-Credentials: true")]
    public void Redact_TextWithoutCredentials_IsReturnedAsItIs(string text) => Assert.Same(text, Redactor.Redact(text));

    [Fact]
    public void Redact_AnyMixOfDelimiters_NeverThrows()
    {
        string[] parts =
            ["token", "=", "%3D", "%", ":", "://", "@", "\"", "'", " ", "?", "&", ",", "Bearer ", "eyJ", ".", "Cookie", "\n", "é"];
        var random = new Random(1);
        for (var i = 0; i < 20_000; i++)
        {
            var text = string.Concat(random.GetItems(parts, random.Next(8)));
            Assert.EndsWith("****", Redactor.Redact($"{text}\"'\n?token=s3cret"), StringComparison.Ordinal);
            Assert.NotNull(Redactor.Redact(text));
        }
    }

    [Fact]
    public void Redact_Dump_MasksSecretHeadersAndUrls()
    {
        var dump = JsonNode.Parse("""
            {"set":{"Authorization":"x","X-Env":"prod"},"headers":[{"name":"x-api-key","value":{"exact":"x","ignoreCase":true}}],
             "targets":["/health?token=x"],"clusters":{"session":{"port":"80"}}}
            """)!;

        Redactor.Redact(dump);

        var expected = JsonNode.Parse("""
            {"set":{"Authorization":"****","X-Env":"prod"},"headers":[{"name":"x-api-key","value":{"exact":"****","ignoreCase":true}}],
             "targets":["/health?token=****"],"clusters":{"session":{"port":"80"}}}
            """)!;
        Assert.Equal(expected.ToJsonString(), dump.ToJsonString());
    }
}
