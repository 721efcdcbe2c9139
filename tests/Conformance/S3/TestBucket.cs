using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.S3;

namespace MiniMilvus.Conformance.S3;

/// <summary>
/// A bucket of a real server: the one that MINIMILVUS_TEST_S3 describes, else a radosgw that runs as long as the tests that share it.
/// The variable has settings with semicolons between: profile=minio;endpoint=http://127.0.0.1:9000;bucket=tests;accessKey=…;secretKey=…
/// (also region, sessionToken, rootPath, pathStyle, createBucket; without keys those of the environment are taken).
/// </summary>
public class TestBucket : IAsyncDisposable
{
    public const string Variable = "MINIMILVUS_TEST_S3";
    private static int s_roots;
    private readonly string _run = Path.GetRandomFileName();

    /// <summary>Tried once: a server that does not start would keep each test waiting for minutes.</summary>
    private Task<(S3Options Options, IAsyncDisposable? Server)>? _start;

    /// <summary>Whether the bucket is a user's, which is left as it was found.</summary>
    public static bool IsForeign => !string.IsNullOrEmpty(Environment.GetEnvironmentVariable(Variable));

    public static S3Options? ForeignOptions => IsForeign ? Parse(Environment.GetEnvironmentVariable(Variable)!) : null;

    /// <summary>Each time another root path.</summary>
    public async Task<S3Options> OptionsAsync()
    {
        var (options, _) = await (_start ??= StartAsync());
        var root = $"minimilvus-tests/{_run}/{Interlocked.Increment(ref s_roots)}";
        return options with { RootPath = options.RootPath.Length > 0 ? $"{options.RootPath}/{root}" : root };
    }

    /// <summary>Removes what a test left in a user's bucket.</summary>
    public static async Task CleanAsync(IObjectStore store)
    {
        if (!IsForeign)
        {
            return;
        }

        await foreach (var info in store.ListAsync("", CancellationToken.None))
        {
            await store.DeleteAsync(info.Key, CancellationToken.None);
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_start is { IsCompletedSuccessfully: true } && (await _start).Server is { } server)
        {
            await server.DisposeAsync();
        }
    }

    /// <returns>The bucket, and the server if it was started for it.</returns>
    protected virtual async Task<(S3Options Options, IAsyncDisposable? Server)> StartAsync()
    {
        if (ForeignOptions is { } foreign)
        {
            return (foreign, null);
        }

        Tools.Require("radosgw");
        var server = await Radosgw.StartAsync();
        return (server.Options, server);
    }

    public static S3Options Parse(string text)
    {
        var settings = text.Split(';', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
            .Select(
                part => part.Split('=', 2) is [var name, var value]
                    ? (name, value)
                    : throw new FormatException($"{Variable}: expected name=value, found '{part.Split('=')[0]}'"))
            .ToDictionary(s => s.name, s => s.value, StringComparer.OrdinalIgnoreCase);
        string? Take(string name) => settings.Remove(name, out var value) ? value : null;
        string Need(string name) => Take(name) ?? throw new FormatException($"{Variable}: {name} is missing");
        var options = new S3Options
        {
            Profile = S3Profile.Parse(Need("profile")),
            Bucket = Need("bucket"),
            Endpoint = Take("endpoint") is { } endpoint ? new Uri(endpoint) : null,
            Region = Take("region"),
            RootPath = Take("rootPath") ?? "",
            PathStyle = Take("pathStyle") is { } style ? bool.Parse(style) : null,
            CreatesBucket = Take("createBucket") is { } creates && bool.Parse(creates),
            Credentials = Take("accessKey") is { } id ? new S3Credentials(id, Need("secretKey"), Take("sessionToken")) : null,
        };
        return settings.Count == 0
            ? options.Validate()
            : throw new FormatException($"{Variable}: nothing is called {string.Join(", ", settings.Keys)}");
    }
}

[CollectionDefinition(Name)]
public sealed class TestBucketTests : ICollectionFixture<TestBucket>
{
    public const string Name = "a real S3 server";
}
