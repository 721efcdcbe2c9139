using MiniMilvus.Storage.S3;

namespace MiniMilvus.EndToEnd;

/// <summary>The log alone, in real processes: two that fight for it, one that is killed again and again (W1 to W4, W9, W14).</summary>
public sealed class LogProcessTests : IAsyncLifetime
{
    private readonly DataFolder _folder = new();
    private FakeS3 _bucket = null!;
    private ZeroDiskServices _services = null!;

    private static int Takeovers => Tools.IsLong ? 3 : 1;

    private static int Kills => Tools.IsLong ? 20 : 3;

    private string[] Bucket =>
        ["bucket", _bucket.Endpoint.ToString().TrimEnd('/'), FakeS3.AccessKey, FakeS3.SecretKey, FakeS3.Bucket, _services.Etcd];

    public async ValueTask InitializeAsync()
    {
        _bucket = await FakeS3.StartAsync();
        _bucket.Conditions[S3Profile.Minio.IfAbsent.Key] = OnCondition.Honours;
        _services = new ZeroDiskServices(_folder.Data, _bucket);
        _services.Start();
    }

    public async ValueTask DisposeAsync()
    {
        await _services.DisposeAsync();
        await _bucket.DisposeAsync();
        _folder.Dispose();
    }

    [Fact]
    public Task Of_two_writers_of_a_bucket_the_one_that_wakes_up_behind_the_other_gets_nothing_acked_or_read()
    {
        Tools.Require("etcd");
        return FightAsync();
    }

    [Fact]
    public async Task Of_two_writers_under_a_lock_the_one_that_wakes_up_behind_the_other_gets_nothing_acked_or_read()
    {
        Tools.Require("etcd");
        _bucket.Conditions[S3Profile.Minio.IfAbsent.Key] = OnCondition.Rejects;
        await FightAsync();
    }

    [Fact]
    public Task Kills_of_a_writer_on_a_folder_lose_nothing_and_double_nothing() => KillAsync(["folder", _folder.Data]);

    [Fact]
    public Task Kills_of_a_writer_of_a_bucket_lose_nothing_and_double_nothing()
    {
        Tools.Require("etcd");
        return KillAsync(Bucket);
    }

    /// <summary>One is stopped in the middle of its appends; the next one opens the log and appends; then the first one is woken.</summary>
    private async Task FightAsync()
    {
        var acked = new List<ProcessEntry>();
        for (var round = 0; round < Takeovers; round++)
        {
            await using var older = LogProcess.Start("write", (2 * round) + 1, Bucket);
            await older.UntilAckedAsync(20);
            await older.StopAsync();
            await using var newer = LogProcess.Start("write", (2 * round) + 2, Bucket);
            await newer.UntilAckedAsync(20);
            await older.GoOnAsync();
            await older.UntilEndedAsync();
            Assert.True(older.Ended == "Fenced", older.Text());
            Assert.All(older.Acked, a => Assert.True(
                a.Place.CompareTo(newer.Opened) < 0, $"{a} was acked at or behind {newer.Opened}, where the newer one began"));
            await newer.UntilAckedAsync(newer.Acked.Count + 20);
            await newer.KillAsync();
            acked.AddRange([.. older.Acked, .. newer.Acked]);
        }

        await LogProcess.RequireAllAsync(Bucket, (2 * Takeovers) + 1, acked);
    }

    private async Task KillAsync(string[] place)
    {
        var random = new Random(20);
        var acked = new List<ProcessEntry>();
        for (var term = 1; term <= Kills; term++)
        {
            await using var writer = LogProcess.Start("write", term, place);
            await writer.UntilAckedAsync(random.Next(1, 60));
            await Task.Delay(random.Next(100));
            await writer.KillAsync();
            acked.AddRange(writer.Acked);
        }

        await LogProcess.RequireAllAsync(place, Kills + 1, acked);
    }
}
