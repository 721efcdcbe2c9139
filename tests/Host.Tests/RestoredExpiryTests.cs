using System.Diagnostics;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.Maintenance.Commands;

namespace MiniMilvus.Host.Tests;

/// <summary>D8: a restore neither revives an expired row nor extends the life of another.</summary>
[Trait("Speed", "Slow")]
public sealed class RestoredExpiryTests(RestServer server) : IClassFixture<RestServer>, IDisposable
{
    private static readonly TimeSpan s_life = TimeSpan.FromHours(1);

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Delete();

    [Fact]
    public async Task Expired_rows_are_left_out_and_counted_unless_they_are_asked_for()
    {
        var lastOld = await CreateAsync("aging");
        while ((await NowAsync("aging")).UnixMilliseconds <= lastOld.UnixMilliseconds + 1)
        {
            await Task.Yield(); // The restore's clock counts milliseconds.
        }

        await InsertAsync("aging", 7, 8);
        var backup = await BackUpAsync("aging");
        var later = new FixedClock(DateTimeOffset.FromUnixTimeMilliseconds(lastOld.UnixMilliseconds + 1) + s_life);

        var output = await RestoreAsync(backup, "live", later);
        Assert.Contains("restored 2 rows into collection 'live'", output, StringComparison.Ordinal);
        Assert.Contains("left out: 6 expired rows of collection 'live'", output, StringComparison.Ordinal);
        Assert.Equal(2, await CountAsync("live"));

        Assert.DoesNotContain("left out", await RestoreAsync(backup, "revived", later, revives: true), StringComparison.Ordinal);
        Assert.Equal(8, await CountAsync("revived"));
    }

    [Fact]
    public async Task Restored_rows_expire_with_their_originals_also_after_a_second_restore()
    {
        var age = Stopwatch.StartNew();
        await CreateAsync("original");
        await RestoreAsync(await BackUpAsync("original"), "first", TimeProvider.System);
        await RestoreAsync(await BackUpAsync("first"), "second", TimeProvider.System);
        Assert.Equal(6, await CountAsync("second"));

        string[] copies = ["first", "second"];
        var seconds = (int)age.Elapsed.TotalSeconds + 2;
        foreach (var collection in copies.Append("original"))
        {
            await SetAsync(collection, TimeToLive.Property, $"{seconds}");
        }

        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(5));
        while (await CountAsync("original") > 0)
        {
            await Task.Delay(5, limit.Token);
        }

        await Assert.AllAsync(copies, async collection => Assert.Equal(0, await CountAsync(collection)));
    }

    [Fact]
    public async Task Ages_cannot_be_changed_to_expire_rows()
    {
        await CreateAsync("guarded");

        const string Alter = "collections/alter_properties";
        var changed = await server.ErrorAsync(Alter, "guarded", Properties(RestoredAges.Property, $"{long.MaxValue}:1"));
        var malformed = await server.ErrorAsync(Alter, "guarded", Properties(RestoredAges.Property, "9:2,8:3"));

        Assert.Contains("cannot change once a collection has had a time to live", changed.Message, StringComparison.Ordinal);
        Assert.Contains("expected ascending pairs", malformed.Message, StringComparison.Ordinal);
        Assert.Equal(6, await CountAsync("guarded"));
    }

    private static string Properties(string key, string value) => $"'properties': {{'{key}': '{value}'}}";

    /// <summary>Creates two shards with six rows, and returns a timestamp after their commits.</summary>
    private async Task<Timestamp> CreateAsync(string name)
    {
        await server.PostAsync("collections/create", name, "'dimension': 2, 'params': {'shardsNum': 2}");
        await SetAsync(name, TimeToLive.Property, $"{(int)s_life.TotalSeconds}");
        await InsertAsync(name, 1, 2, 3, 4, 5, 6);
        return await NowAsync(name);
    }

    private async Task<Timestamp> NowAsync(string name) =>
        new((await server.Grpc.DeleteAsync(new() { CollectionName = name, Expr = "id in [0]" })).Timestamp);

    private async Task SetAsync(string name, string key, string value) =>
        await server.PostAsync("collections/alter_properties", name, Properties(key, value));

    private async Task InsertAsync(string name, params int[] keys) => await server.PostAsync(
        "entities/insert", name, $"'data': [{string.Join(',', keys.Select(key => $"{{'id': {key}, 'vector': [{key}, 1]}}"))}]");

    private async Task<int> CountAsync(string name) =>
        (await server.PostAsync("entities/query", name, "'filter': 'id > 0', 'consistencyLevel': 'Strong'")).GetArrayLength();

    private async Task<string> BackUpAsync(string name)
    {
        var request = new BackupRequest("default", name, Path.Combine(_folder.Path, name), At: null);
        Assert.Equal(0, await BackupVerb.BackupAsync(new(TestHost.In(server.Folder), TextWriter.Null), request, default));
        return request.To;
    }

    private async Task<string> RestoreAsync(string backup, string name, TimeProvider time, bool revives = false)
    {
        using var output = new StringWriter();
        var request = new RestoreRequest(backup, server.Server.GrpcAddress, null, name, IsCheck: false) { RevivesExpired = revives };
        Assert.Equal(0, await BackupVerb.RestoreAsync(request, output, time, default));
        return output.ToString();
    }

    private sealed class FixedClock(DateTimeOffset now) : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => now;
    }
}
