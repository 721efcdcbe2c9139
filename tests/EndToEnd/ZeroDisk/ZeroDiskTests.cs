namespace MiniMilvus.EndToEnd;

/// <summary>Metadata in a real etcd, log and segments in an S3 server: the process itself keeps nothing.</summary>
[Collection(nameof(SharedS3))]
public sealed class ZeroDiskTests(SharedS3 s3) : IAsyncLifetime
{
    private readonly DataFolder _folder = new(isUnderTest: false);
    private ZeroDiskServices _services = null!;

    private string[] Arguments => _services.Arguments;

    public async ValueTask InitializeAsync()
    {
        _services = new ZeroDiskServices(_folder.Data, await s3.BucketAsync("kills"));
        _services.Start();
    }

    public async ValueTask DisposeAsync()
    {
        await _services.DisposeAsync();
        _folder.Dispose();
    }

    [Fact]
    public async Task After_a_kill_every_acked_row_is_found_once_and_no_file_was_written()
    {
        Tools.Require("etcd");
        var nothing = Path.Combine(_folder.Data, "nothing");
        var ledger = new Ledger("zero");
        await using (var first = await ServerProcess.StartAsync(nothing, Arguments))
        {
            using var client = first.Connect();
            await ledger.CreateAsync(client);
            for (var batch = 0; batch < 10; batch++)
            {
                Assert.True(await ledger.InsertAsync(client, batch * Ledger.BatchRows));
            }

            await client.GetCollection("zero").FlushAsync();
            Assert.True(await ledger.InsertAsync(client, 10 * Ledger.BatchRows));
            await ledger.DeleteAsync(client, [.. Enumerable.Range(100, 300).Select(i => (long)i)]);

            var (code, output) = await Tools.RunAsync(
                TimeSpan.FromSeconds(60), ServerProcess.Runner, [.. ServerProcess.Command(nothing, Arguments).Skip(1)]);
            Assert.NotEqual(0, code);
            Assert.Contains("the metadata belongs to", output, StringComparison.Ordinal);
            await first.KillAsync();
        }

        await using (var second = await ServerProcess.HostAsync(nothing, Arguments))
        {
            using var client = second.Connect();
            await ledger.AssertByQueryAsync(client);
            await ledger.AssertBySearchAsync(client, step: 50);
            Assert.True(await ledger.InsertAsync(client, 11 * Ledger.BatchRows), "the log takes writes again");
            await ledger.AssertByQueryAsync(client);
        }

        var mistyped = await Tools.RunAsync(
            TimeSpan.FromSeconds(180), ServerProcess.Runner, [.. ServerProcess.Command(nothing, [.. Arguments[..^1], "mistyped"]).Skip(1)]);
        Assert.Equal(2, mistyped.Code);
        Assert.Contains("does not exist", mistyped.Output, StringComparison.Ordinal); // It was not created and then found empty.
        Assert.False(Directory.Exists(nothing), "no data folder");
    }
}
