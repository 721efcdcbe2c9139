using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace MiniMilvus.EndToEnd;

/// <summary>
/// Starts the server without access keys, against mocks of S3 and of the services that issue credentials. Each case needs a process,
/// because AWSSDK caches its environment. The mock is also that process's HTTP proxy, so no request can reach AWS.
/// </summary>
public sealed class AwsCredentialTests : IAsyncLifetime
{
    private const string Role = "arn:aws:iam::123456789012:role/db";
    private const string WebIdentity = $"AWS_ROLE_ARN={Role} AWS_WEB_IDENTITY_TOKEN_FILE=$HOME/token";
    private const string Container = "AWS_CONTAINER_CREDENTIALS_FULL_URI=$MOCK/pod AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE=$HOME/token";
    private const string Token = "identity-token";

    private const string Profiles = $"""
        [profile base]
        aws_access_key_id = base
        aws_secret_access_key = base
        [profile role]
        role_arn = {Role}
        source_profile = base
        [profile orphan]
        role_arn = {Role}
        source_profile = absent
        [profile process]
        credential_process = no-such-program
        [profile sso]
        sso_session = work
        sso_account_id = 123456789012
        sso_role_name = db
        [sso-session work]
        sso_start_url = https://sso.invalid/start
        sso_region = us-east-1
        """;

    private const string ExpiredLogin = """
        {"startUrl":"https://sso.invalid/start","region":"us-east-1","accessToken":"old","expiresAt":"2020-01-01T00:00:00Z",
         "refreshToken":"refresh","clientId":"id","clientSecret":"secret","registrationExpiresAt":"2100-01-01T00:00:00Z"}
        """;

    private readonly DataFolder _home = new();
    private readonly ConcurrentQueue<string> _calls = new();
    private FakeS3 _s3 = null!;
    private WebApplication _issuer = null!;
    private RequestDelegate? _fault;
    private TimeSpan _lifetime = TimeSpan.FromHours(1);

    public async ValueTask InitializeAsync()
    {
        _s3 = (await FakeS3.StartAsync()).As(Storage.S3.S3Profile.Generic);
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        _issuer = builder.Build();
        _issuer.Run(context => (_fault ?? IssueAsync)(context));
        await _issuer.StartAsync();

        var logins = Directory.CreateDirectory($"{_home.Path}/.aws/sso/cache").FullName;
        await File.WriteAllTextAsync($"{logins}/e274eeff768c6396088ec6eb091f4bf4d47ab1e0.json", ExpiredLogin); // The SHA-1 of "work".
        await File.WriteAllTextAsync($"{_home.Path}/.aws/config", Profiles);
        await File.WriteAllTextAsync($"{_home.Path}/token", Token);
    }

    public async ValueTask DisposeAsync()
    {
        await _issuer.DisposeAsync();
        await _s3.DisposeAsync();
        _home.Dispose();
    }

    [Theory]
    [InlineData(WebIdentity, "AssumeRoleWithWebIdentity")]
    [InlineData("AWS_PROFILE=role", "AssumeRole")]
    [InlineData("AWS_PROFILE=sso", "/token /federation/credentials")]
    [InlineData(Container, "/pod")]
    public async Task Server_starts_with_temporary_credentials(string variables, string calls)
    {
        await using var server = await ServerProcess.StartAsync(Command(variables));

        Assert.Equal(calls.Split(' '), _calls);
        Assert.All(_s3.Requests, request => Assert.Contains("x-amz-security-token", request.SignedHeaders));
    }

    [Fact]
    public async Task Server_outlasts_a_failure_of_the_issuer_and_renews_expiring_credentials()
    {
        _lifetime = TimeSpan.FromSeconds(30);
        _fault = context =>
        {
            _fault = null;
            return DenyAsync(context);
        };

        await using var server = await ServerProcess.StartAsync(Command(WebIdentity));

        Assert.InRange(_calls.Count, 2, int.MaxValue);
    }

    [Theory]
    [InlineData(WebIdentity, "Not authorized")]
    [InlineData("AWS_PROFILE=role", "Not authorized")]
    [InlineData("AWS_PROFILE=absent", "absent")]
    [InlineData("AWS_PROFILE=orphan", "absent")]
    [InlineData("AWS_PROFILE=process", "no-such-program")]
    [InlineData("AWS_PROFILE=sso", "SSO")]
    [InlineData("", "AWS_ACCESS_KEY_ID")]
    public async Task Failure_is_reported_in_one_line_with_its_cause(string variables, string cause)
    {
        _fault = DenyAsync;
        await AssertWaitsAsync(variables, cause);
    }

    [Fact(Explicit = true)]
    public Task Missing_token_file_is_named() => AssertWaitsAsync($"{WebIdentity}.absent", "token.absent");

    [Fact(Explicit = true)]
    public async Task Silent_issuer_times_out()
    {
        _fault = context => Task.Delay(Timeout.Infinite, context.RequestAborted);
        await AssertWaitsAsync(WebIdentity, "timed out");
    }

    private async Task AssertWaitsAsync(string variables, string cause)
    {
        var command = Command(variables);
        using var process = Process.Start(Tools.StartInfo(command[0], command[1..]))!;
        try
        {
            var line = await process.StandardError.ReadLineAsync().WaitAsync(TimeSpan.FromMinutes(2));
            Assert.Matches($"^minimilvus: waiting.*cannot obtain AWS credentials.*{cause}", line);
            Assert.DoesNotContain(Token, line);
            Assert.Empty(_s3.Requests);
        }
        finally
        {
            process.Kill(entireProcessTree: true);
            await process.WaitForExitAsync();
        }
    }

    private string[] Command(string variables) =>
    [
        "env", "-i", $"PATH={Environment.GetEnvironmentVariable("PATH")}", "AWS_EC2_METADATA_DISABLED=true", "AWS_REGION=us-east-1",
        .. $"HOME=$HOME AWS_ENDPOINT_URL=$MOCK ALL_PROXY=$MOCK NO_PROXY=127.0.0.1 {variables}".TrimEnd().Split(' ').Select(variable =>
            variable.Replace("$HOME", _home.Path, StringComparison.Ordinal)
                .Replace("$MOCK", _issuer.Urls.Single(), StringComparison.Ordinal)),
        .. ServerProcess.Command(_home.Data, "--log-level", "Error", "--storageType", "remote",
            "--minio.address", _s3.Endpoint.ToString(), "--minio.bucketName", FakeS3.Bucket),
    ];

    private static Task DenyAsync(HttpContext context)
    {
        context.Response.StatusCode = StatusCodes.Status403Forbidden;
        return context.Response.WriteAsync(context.Request.HasFormContentType
            ? "<ErrorResponse><Error><Code>AccessDenied</Code><Message>Not authorized</Message></Error></ErrorResponse>"
            : """{"message":"Not authorized"}""");
    }

    private async Task IssueAsync(HttpContext context)
    {
        var call = context.Request.HasFormContentType ? $"{(await context.Request.ReadFormAsync())["Action"]}" : $"{context.Request.Path}";
        _calls.Enqueue(call);
        var (id, key, end) = (FakeS3.AccessKey, FakeS3.SecretKey, DateTimeOffset.UtcNow + _lifetime);
        await context.Response.WriteAsync(call switch
        {
            "/token" => """{"accessToken":"new","expiresIn":3600,"refreshToken":"refresh"}""",
            "/federation/credentials" => $$"""
                {"roleCredentials":
                  {"accessKeyId":"{{id}}","secretAccessKey":"{{key}}","sessionToken":"s","expiration":{{end.ToUnixTimeMilliseconds()}} } }
                """,
            "/pod" => $$"""{"AccessKeyId":"{{id}}","SecretAccessKey":"{{key}}","Token":"s","Expiration":"{{end:s}}Z"}""",
            _ => $"""
                <{call}Response><{call}Result><AssumedRoleUser><Arn>{Role}</Arn></AssumedRoleUser><Credentials>
                  <AccessKeyId>{id}</AccessKeyId><SecretAccessKey>{key}</SecretAccessKey>
                  <SessionToken>s</SessionToken><Expiration>{end:s}Z</Expiration>
                </Credentials></{call}Result></{call}Response>
                """,
        });
    }
}
